package servertest

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"time"

	"acquired/server/transport/pki"
)

// EndingAt returns a copy of a certificate that expires at end, signed by the given authority. The key stays the
// same.
func EndingAt(authority *pki.Authority, pair pki.Pair, end time.Time) (pki.Pair, error) {
	signer, err := tls.X509KeyPair(authority.CertificatePEM(), authority.KeyPEM())
	if err != nil {
		return pki.Pair{}, err
	}
	own, err := tls.X509KeyPair(pair.CertificatePEM, pair.KeyPEM)
	if err != nil {
		return pki.Pair{}, err
	}
	template := *own.Leaf
	template.NotAfter = end
	signed, err := x509.CreateCertificate(rand.Reader, &template, signer.Leaf, own.Leaf.PublicKey, signer.PrivateKey)
	if err != nil {
		return pki.Pair{}, err
	}
	return pki.Pair{CertificatePEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}), KeyPEM: pair.KeyPEM}, nil
}
