package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	authorityYears = 10
	nodeYears      = 5
	operatorYears  = 1

	// NotBefore is set in the past, so that machines with slow clocks accept a new certificate at once.
	// Certificates of operators and principals are backdated less, because they are revoked by time of issue.
	backdating       = time.Hour
	callerBackdating = time.Minute

	// commonNamePrefix, followed by the cluster id, is the common name of an authority.
	commonNamePrefix = "acquired "

	certificateBlock = "CERTIFICATE"
	keyBlock         = "PRIVATE KEY"
)

// An Authority is a cluster's certificate authority (CA). Its key can issue node and operator certificates,
// so do not store it on a node. An Authority is immutable, and safe for concurrent use.
type Authority struct {
	cluster     string
	certificate *x509.Certificate
	key         crypto.Signer
	pair        Pair
}

// A Pair is a certificate and its PKCS #8 private key, both in PEM. Store the key in a file of mode 0600.
type Pair struct {
	CertificatePEM []byte
	KeyPEM         []byte
}

// LogValue keeps the key out of logs.
func (p Pair) LogValue() slog.Value { return slog.StringValue("certificate and key") }

// NewAuthority creates the CA of a new cluster. Its certificate is valid for 10 years, and is backdated by
// an hour. An invalid cluster id fails with fault.Invalid.
func NewAuthority(clusterID string, now time.Time) (*Authority, error) {
	if err := ValidateName("cluster id", clusterID); err != nil {
		return nil, err
	}
	key, err := newKey()
	if err != nil {
		return nil, fmt.Errorf("cannot generate the CA key: %w", err)
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: commonNamePrefix + clusterID},
		NotBefore:             now.Add(-backdating),
		NotAfter:              now.AddDate(authorityYears, 0, 0),
		KeyUsage:              x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLen:            0,
		MaxPathLenZero:        true,
	}
	pair, err := sign(template, template, key, key)
	if err != nil {
		return nil, fmt.Errorf("cannot sign the CA certificate: %w", err)
	}
	return LoadAuthority(pair.CertificatePEM, pair.KeyPEM)
}

// LoadAuthority loads a CA from the output of CertificatePEM and KeyPEM, and retains both slices. If certPEM
// holds several certificates, it uses the one that matches the key. It fails if none matches, or if that
// certificate is not a cluster's CA.
func LoadAuthority(certPEM, keyPEM []byte) (*Authority, error) {
	loaded, err := findKeyPair(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("cannot load the CA: %w", err)
	}
	var key crypto.Signer
	switch private := loaded.PrivateKey.(type) {
	case *ecdsa.PrivateKey:
		key = private
	case ed25519.PrivateKey: // created by v0.9 or earlier
		key = private
	default:
		return nil, fmt.Errorf("load the CA: its key is a %T, not ECDSA or Ed25519", private)
	}
	cluster, ok := strings.CutPrefix(loaded.Leaf.Subject.CommonName, commonNamePrefix)
	if !ok || !loaded.Leaf.IsCA {
		return nil, errors.New("load the CA: the certificate is not a cluster's CA certificate")
	}
	if err := ValidateName("cluster id", cluster); err != nil {
		return nil, fmt.Errorf("cannot load the CA: %w", err)
	}
	return &Authority{
		cluster:     cluster,
		certificate: loaded.Leaf,
		key:         key,
		pair:        Pair{CertificatePEM: certPEM, KeyPEM: keyPEM},
	}, nil
}

// findKeyPair returns the first certificate in certPEM that matches the key, or else the last error.
func findKeyPair(certPEM, keyPEM []byte) (pair tls.Certificate, err error) {
	err = errors.New("no certificate was found in the PEM data")
	for block, rest := pem.Decode(certPEM); block != nil; block, rest = pem.Decode(rest) {
		pair, err = tls.X509KeyPair(pem.EncodeToMemory(block), keyPEM)
		if err == nil {
			break
		}
	}
	return pair, err
}

// Cluster returns the cluster's id.
func (a *Authority) Cluster() string { return a.cluster }

// Successor starts a CA rotation by creating a new CA for the same cluster. Its CertificatePEM holds both
// the new and the old certificate, so that both are trusted during the rotation.
func (a *Authority) Successor(now time.Time) (*Authority, error) {
	next, err := NewAuthority(a.cluster, now)
	if err != nil {
		return nil, err
	}
	next.pair.CertificatePEM = append(next.pair.CertificatePEM, a.Alone().CertificatePEM()...)
	return next, nil
}

// Alone returns a copy of the CA whose CertificatePEM omits its predecessor, to finish a rotation.
func (a *Authority) Alone() *Authority {
	alone := *a
	alone.pair.CertificatePEM = pem.EncodeToMemory(&pem.Block{Type: certificateBlock, Bytes: a.certificate.Raw})
	return &alone
}

// Trusts reports whether a certificate was issued by one of the CAs in CertificatePEM. It verifies the
// certificate as of its NotBefore, so it does not matter whether it or the CA has since expired.
func (a *Authority) Trusts(certPEM []byte) bool {
	block, _ := pem.Decode(certPEM)
	if block == nil {
		return false
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return false
	}
	trusted, err := parseAuthorities(a.pair.CertificatePEM)
	if err != nil {
		return false
	}
	_, err = certificate.Verify(x509.VerifyOptions{
		Roots: poolOf(trusted), CurrentTime: certificate.NotBefore, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return err == nil
}

// Expires returns when the CA's certificate expires. No certificate that it issues is valid for longer.
func (a *Authority) Expires() time.Time { return a.certificate.NotAfter }

// CertificatePEM returns the CA bundle that every node and client needs: the CA's certificate, followed
// during a rotation by its predecessor's. Do not modify the slice.
func (a *Authority) CertificatePEM() []byte { return a.pair.CertificatePEM }

// KeyPEM returns the CA's private key in PKCS #8. Keep it secret, and do not modify the slice.
func (a *Authority) KeyPEM() []byte { return a.pair.KeyPEM }

// LogValue keeps the key out of logs.
func (a *Authority) LogValue() slog.Value {
	return slog.GroupValue(slog.String("cluster", a.cluster))
}

// IssueNode creates a node's key and certificate, valid for 5 years or until the CA expires. Stock clients
// verify the given host names and IP addresses; nodes never do. An invalid node id or host fails with fault.Invalid.
func (a *Authority) IssueNode(nodeID string, now time.Time, hosts ...string) (Pair, error) {
	template := &x509.Certificate{
		NotAfter:    now.AddDate(nodeYears, 0, 0),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		DNSNames:    []string{ServerName(a.cluster), nodeServerName(a.cluster, nodeID)},
	}
	for _, host := range hosts {
		if err := addHost(template, a.cluster, host); err != nil {
			return Pair{}, err
		}
	}
	return a.issue(Identity{Cluster: a.cluster, Role: RoleNode, Name: nodeID}, template, now)
}

// IssueOperator creates an operator's key and client certificate, valid for one year or until the CA
// expires. An invalid name fails with fault.Invalid.
func (a *Authority) IssueOperator(name string, now time.Time) (Pair, error) {
	return a.issue(Identity{Cluster: a.cluster, Role: RoleOperator, Name: name}, &x509.Certificate{
		NotAfter:    now.AddDate(operatorYears, 0, 0),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, now)
}

// IssuePrincipal creates the key and client certificate of a user or workload, valid for one year or until
// the CA expires. A path that cannot be a principal's fails with fault.Invalid.
func (a *Authority) IssuePrincipal(path string, now time.Time) (Pair, error) {
	return a.issue(Identity{Cluster: a.cluster, Role: RolePrincipal, Name: path}, &x509.Certificate{
		NotAfter:    now.AddDate(operatorYears, 0, 0),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, now)
}

// IssuedAt returns a lower bound on when a client certificate was issued: its NotBefore, plus the fraction
// of a second that is recorded in its subject. IssueOperator and IssuePrincipal backdate this by a minute.
func IssuedAt(certificate *x509.Certificate) time.Time {
	nanos, err := strconv.ParseUint(certificate.Subject.SerialNumber, 10, 30)
	if err != nil { // earlier releases recorded whole seconds
		return certificate.NotBefore
	}
	return certificate.NotBefore.Add(time.Duration(nanos))
}

// issue generates a key and signs a certificate for the identity. The template holds the fields that
// depend on the role, and issue fills in the rest.
func (a *Authority) issue(identity Identity, template *x509.Certificate, now time.Time) (Pair, error) {
	if err := identity.validate(); err != nil {
		return Pair{}, err
	}
	if now.Before(a.certificate.NotBefore) || now.After(a.certificate.NotAfter) {
		return Pair{}, fmt.Errorf("the CA certificate of %s is valid only from %s to %s", a.cluster,
			a.certificate.NotBefore.Format(time.RFC3339), a.certificate.NotAfter.Format(time.RFC3339))
	}
	key, err := newKey()
	if err != nil {
		return Pair{}, fmt.Errorf("cannot generate the key of %s: %w", identity.uri(), err)
	}
	template.Subject = pkix.Name{CommonName: identity.Name}
	template.URIs = []*url.URL{identity.uri()}
	if identity.Role == RoleNode {
		template.NotBefore = now.Add(-backdating)
	} else {
		template.NotBefore = now.Add(-callerBackdating)
		// NotBefore is truncated to seconds, so record the nanoseconds too. If a user is removed and its name
		// is reused within one second, they show which of the two users a certificate was issued to.
		template.Subject.SerialNumber = strconv.Itoa(now.Nanosecond())
	}
	if template.NotAfter.After(a.certificate.NotAfter) {
		template.NotAfter = a.certificate.NotAfter
	}
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.BasicConstraintsValid = true
	pair, err := sign(template, a.certificate, key, a.key)
	if err != nil {
		return Pair{}, fmt.Errorf("sign certificate of %s: %w", identity.uri(), err)
	}
	return pair, nil
}

// newKey generates a P-256 key. BoringSSL, and so most gRPC libraries, cannot connect to a server with an Ed25519 key.
func newKey() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

// sign creates a certificate for a key pair, with a random serial number, and returns it with the private
// key in PEM. signer is the private key of the parent certificate.
func sign(template, parent *x509.Certificate, key, signer crypto.Signer) (Pair, error) {
	certificate, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		return Pair{}, err
	}
	encodedKey, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return Pair{}, err
	}
	return Pair{
		CertificatePEM: pem.EncodeToMemory(&pem.Block{Type: certificateBlock, Bytes: certificate}),
		KeyPEM:         pem.EncodeToMemory(&pem.Block{Type: keyBlock, Bytes: encodedKey}),
	}, nil
}
