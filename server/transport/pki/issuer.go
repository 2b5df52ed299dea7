package pki

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/url"
	"strings"
	"time"

	"acquired/proto/fault"
)

// An Issuer is a CA for client certificates that project members present to other services. The cluster
// itself does not accept them. Its key is derived from a secret, so it need not be stored: the same
// arguments to NewIssuer always produce the same key and certificate, byte for byte.
type Issuer struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
	// parent signed the certificate. It is nil for a self-signed root.
	parent *Issuer
}

// IssuerSecret is the length of an Issuer's secret, in bytes.
const IssuerSecret = 48

// An Issuer's certificate has a fixed validity and never expires, which RFC 5280 expresses as the year 9999.
var (
	issuerNotBefore = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC).Add(-backdating)
	issuerNotAfter  = time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)
)

// revocationListDays is how long a revocation list is valid.
const revocationListDays = 7

// NewIssuer derives an issuer with the given common name from a secret. Its certificate is signed by
// parent, or self-signed if parent is nil.
func NewIssuer(name string, secret []byte, parent *Issuer) (*Issuer, error) {
	if len(secret) != IssuerSecret {
		return nil, fmt.Errorf("an issuer's secret must have %d bytes, not %d", IssuerSecret, len(secret))
	}
	// Reduce the secret to a scalar in [1, N-1], as in FIPS 186-5, A.2.1. The secret is 128 bits longer
	// than the curve's order N, so the bias is negligible.
	maxScalar := new(big.Int).Sub(elliptic.P256().Params().N, big.NewInt(1))
	scalar := new(big.Int).SetBytes(secret)
	scalar.Mod(scalar, maxScalar)
	scalar.Add(scalar, big.NewInt(1))
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), scalar.FillBytes(make([]byte, 32)))
	if err != nil {
		return nil, err
	}
	public, err := key.PublicKey.Bytes()
	if err != nil {
		return nil, err
	}
	hash := sha256.Sum256(public)
	hash[0] = hash[0]&0x7f | 0x40 // makes the serial number positive, and exactly 16 bytes long
	template := &x509.Certificate{
		SerialNumber:          new(big.Int).SetBytes(hash[:16]),
		Subject:               pkix.Name{CommonName: name},
		SubjectKeyId:          hash[12:],
		NotBefore:             issuerNotBefore,
		NotAfter:              issuerNotAfter,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        parent != nil,
	}
	i := &Issuer{certificate: template, key: key, parent: parent}
	signer := i
	if parent != nil {
		signer = parent
	}
	// A nil source of randomness makes the signature deterministic (RFC 6979).
	der, err := x509.CreateCertificate(nil, template, signer.certificate, key.Public(), signer.key)
	if err != nil {
		return nil, err
	}
	i.certificate, err = x509.ParseCertificate(der)
	return i, err
}

// CertificatesPEM returns the issuer's certificate chain, from its own certificate up to the root.
func (i *Issuer) CertificatesPEM() (text []byte) {
	for ; i != nil; i = i.parent {
		text = append(text, encodeCertificate(i.certificate.Raw)...)
	}
	return text
}

// TrustAnchorPEM returns a self-signed certificate with the issuer's name and key. A service that
// trusts it accepts only this issuer's certificates. Trusting the chain of CertificatesPEM would
// also accept those of every other issuer below the same root.
func (i *Issuer) TrustAnchorPEM() ([]byte, error) {
	if i.parent == nil {
		return i.CertificatesPEM(), nil
	}
	template := *i.certificate
	template.AuthorityKeyId = nil
	der, err := x509.CreateCertificate(nil, &template, &template, i.key.Public(), i.key)
	if err != nil {
		return nil, err
	}
	return encodeCertificate(der), nil
}

func encodeCertificate(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: certificateBlock, Bytes: der})
}

// Member describes the certificate to issue to a project member.
type Member struct {
	// Principal and Project are paths.
	Principal, Project string
	// Serial is the certificate's serial number, in hexadecimal.
	Serial      string
	From, Until time.Time
}

// PublicKeyOf returns the public key in a certificate signing request (PKCS #10, DER). It verifies the
// request's signature, which proves that the requester has the private key.
func PublicKeyOf(request []byte) (any, error) {
	r, err := x509.ParseCertificateRequest(request)
	if err == nil {
		err = r.CheckSignature()
	}
	if err != nil {
		return nil, fault.Invalid.New("invalid certificate request: %v", err)
	}
	switch key := r.PublicKey.(type) {
	case *ecdsa.PublicKey, ed25519.PublicKey:
		return key, nil
	case *rsa.PublicKey:
		if key.N.BitLen() >= 2048 {
			return key, nil
		}
	}
	return nil, fault.Invalid.New("the certificate request has an unsupported %s key: use ECDSA, Ed25519, or RSA with at least 2048 bits", r.PublicKeyAlgorithm)
}

// Issue signs a client certificate for a member's public key, and returns it in PEM.
func (i *Issuer) Issue(public any, m Member) ([]byte, error) {
	serial, ok := new(big.Int).SetString(m.Serial, 16)
	if !ok {
		return nil, fmt.Errorf("%q is not a valid serial number", m.Serial)
	}
	der, err := x509.CreateCertificate(nil, &x509.Certificate{
		SerialNumber:          serial,
		Subject:               pkix.Name{CommonName: m.Principal, OrganizationalUnit: []string{m.Project}},
		URIs:                  []*url.URL{pathURI(m.Principal), pathURI(m.Project)},
		NotBefore:             m.From.Add(-callerBackdating),
		NotAfter:              m.Until,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
	}, i.certificate, public, i.key)
	if err != nil {
		return nil, err
	}
	return encodeCertificate(der), nil
}

// pathURI converts a path such as /user/alice to the URI am://user/alice.
func pathURI(p string) *url.URL {
	host, rest, _ := strings.Cut(strings.TrimPrefix(p, "/"), "/")
	return &url.URL{Scheme: "am", Host: host, Path: "/" + rest}
}

// Revoked is a certificate on a revocation list.
type Revoked struct {
	Serial string
	At     time.Time
}

// RevocationList returns a signed certificate revocation list (RFC 5280, DER). The caller must ensure that
// number never decreases from one list to the next.
func (i *Issuer) RevocationList(revoked []Revoked, number uint64, now time.Time) ([]byte, error) {
	list := &x509.RevocationList{
		Number:     new(big.Int).SetUint64(number),
		ThisUpdate: now.Add(-callerBackdating),
		NextUpdate: now.AddDate(0, 0, revocationListDays),
	}
	for _, r := range revoked {
		serial, ok := new(big.Int).SetString(r.Serial, 16)
		if !ok {
			return nil, fmt.Errorf("%q is not a valid serial number", r.Serial)
		}
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: serial, RevocationTime: r.At})
	}
	return x509.CreateRevocationList(rand.Reader, list, i.certificate, i.key)
}
