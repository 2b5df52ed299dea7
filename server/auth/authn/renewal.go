package authn

import (
	"context"
	"crypto/x509"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/proto/fault"
	"acquired/server/transport/pki"
)

// This file determines when client certificates expire. Renewing a certificate does not issue a new one: the cluster
// records a later expiry for its serial number.

// RenewalWindow is how long before its expiry a client certificate can be renewed.
const RenewalWindow = 180 * 24 * time.Hour

// principalOf returns the principal that the certificate of an operator or principal names.
func principalOf(who pki.Identity) path.Path {
	if who.Role == pki.RoleOperator {
		return path.Path(operatorPrefix + who.Name)
	}
	return path.Path(who.Name)
}

// CertificateOf returns the certificate of a call's connection, or nil.
func CertificateOf(ctx context.Context) *x509.Certificate {
	conn, err := connectionOf(ctx)
	if err != nil || !conn.certified {
		return nil
	}
	return conn.State.PeerCertificates[0]
}

// ExpiryIn returns when a certificate expires, including any renewal that is recorded in v.
func ExpiryIn(v *command.ReadView, certificate *x509.Certificate) time.Time {
	who, err := pki.IdentityOf(certificate)
	if err != nil || who.Role == pki.RoleNode {
		return certificate.NotAfter
	}
	return renewedExpiry(v, who, certificate)
}

func renewedExpiry(v *command.ReadView, who pki.Identity, certificate *x509.Certificate) time.Time {
	renewed := time.Unix(0, identity.RenewedUntil(v, principalOf(who), pki.SerialOf(certificate)))
	if renewed.After(certificate.NotAfter) {
		return renewed
	}
	return certificate.NotAfter
}

// Expiry is ExpiryIn for the state of this node.
func (a *Authenticator) Expiry(certificate *x509.Certificate) time.Time {
	v := a.store.View(command.Caller{})
	defer v.Close()
	return ExpiryIn(v, certificate)
}

// ExpireWith sets the caller's expiry to that of the connection's certificate, including any renewal. It rejects an
// expired certificate, which the TLS handshake may have accepted.
func (a *Authenticator) ExpireWith(ctx context.Context, caller *command.Caller, now time.Time) error {
	conn, err := connectionOf(ctx)
	if err != nil || !conn.certified {
		return err
	}
	caller.Expires = conn.expires.UnixNano()
	// A certificate that is this far from its expiry cannot have been renewed yet.
	if conn.expires.Sub(now) > RenewalWindow {
		return nil
	}
	certificate := conn.State.PeerCertificates[0]
	return a.CheckWithRetry(ctx, func(v *command.ReadView) (newer bool, err error) {
		expires := renewedExpiry(v, conn.who, certificate)
		if !now.Before(expires) {
			return false, fault.Unauthenticated.New("the certificate expired at %s", expires.UTC().Format(time.RFC3339))
		}
		if expires.After(conn.expires) { // the state machine checks the renewal again
			caller.Expires, caller.Origin = expires.UnixNano(), identity.RenewalOrigin(pki.SerialOf(certificate))
		}
		return false, nil
	})
}
