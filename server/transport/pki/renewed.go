package pki

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"
)

// ProtocolRenewed lets a client connect with an expired certificate whose validity the cluster may have
// extended. The client offers it in ALPN alongside ProtocolGRPC once its certificate is about to expire. It
// is only a signal, and is never selected. The handshake then verifies everything except the certificate's
// expiry, which the node checks on each call instead.
const ProtocolRenewed = "acquired-renewed/1"

// SerialOf returns the serial number of a certificate, in hexadecimal.
func SerialOf(certificate *x509.Certificate) string { return certificate.SerialNumber.Text(16) }

// renewedServerConfig returns the server configuration for clients that offer ProtocolRenewed. It replaces
// the standard verification of their certificates with verifyRenewable.
func (s *tlsState) renewedServerConfig(admit func(tls.ConnectionState) error) *tls.Config {
	return s.serverConfig(ProtocolGRPC, tls.RequireAnyClientCert, func(state tls.ConnectionState) error {
		if len(state.PeerCertificates) == 0 {
			return errors.New("the caller presented no certificate")
		}
		if _, err := s.verifyRenewable(state.PeerCertificates[0], time.Now()); err != nil {
			return err
		}
		return admit(state)
	})
}

// RenewableUntil returns when the authority that signed a client certificate expires. No renewal
// lasts longer.
func (c *Credentials) RenewableUntil(certificate *x509.Certificate) (time.Time, error) {
	return c.current.Load().verifyRenewable(certificate, time.Now())
}

// verifyRenewable verifies the certificate of an operator or principal, but ignores its expiry. The CA must
// still be valid at now. It returns when the CA expires.
func (s *tlsState) verifyRenewable(certificate *x509.Certificate, now time.Time) (time.Time, error) {
	at := now
	if at.After(certificate.NotAfter) {
		at = certificate.NotAfter
	}
	chains, err := certificate.Verify(x509.VerifyOptions{Roots: s.roots, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	if err != nil {
		return time.Time{}, err
	}
	authority := chains[0][len(chains[0])-1]
	if now.After(authority.NotAfter) {
		return time.Time{}, fmt.Errorf("the certificate authority expired at %s", authority.NotAfter.UTC().Format(time.RFC3339))
	}
	identity, err := IdentityOf(certificate)
	if err != nil {
		return time.Time{}, err
	}
	if identity.Role == RoleNode {
		return time.Time{}, fmt.Errorf("%s is a node, and the cluster does not renew node certificates", identity.uri())
	}
	return authority.NotAfter, nil
}
