package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"time"

	"google.golang.org/grpc/credentials"

	pb "acquired/proto/acquired/v1"
)

const (
	// renewalWindow is how long before its expiry the client has a certificate renewed. It is a day
	// shorter than what nodes allow, as clocks differ.
	renewalWindow = 179 * 24 * time.Hour
	// renewalInterval is how often the client checks whether that is due, and renewalRetry how soon it
	// tries again when less than renewalInterval is left.
	renewalInterval = time.Hour
	renewalRetry    = 10 * time.Second
	// protocolRenewed in a handshake asks the node to look for a renewal of an expired certificate.
	protocolRenewed = "acquired-renewed/1"
)

// leaf returns the certificate that the next connection will show.
func (c Config) leaf() (*x509.Certificate, error) {
	pair, err := c.certificate()
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(pair.Certificate[0])
}

// certificateRenewer has the cluster renew the client's certificate. One goroutine uses it at a time.
type certificateRenewer struct {
	client *Client
	leaf   func() (*x509.Certificate, error)
	// certificate was checked last, and is valid until expires, as far as the client knows.
	certificate *x509.Certificate
	expires     time.Time
}

// renewIfDue returns how long to wait before the next call.
func (r *certificateRenewer) renewIfDue(ctx context.Context) time.Duration {
	certificate, err := r.leaf()
	if err != nil { // the next connection reports it
		return renewalInterval
	}
	if !certificate.Equal(r.certificate) {
		r.certificate, r.expires = certificate, certificate.NotAfter
	}
	// A rebuilt cluster may have lost a renewal, so keep asking once the certificate depends on one.
	if time.Until(certificate.NotAfter) > renewalWindow {
		return renewalInterval
	}
	log := r.client.log
	res, err := r.client.Identity.RenewCertificate(WithForwarding(ctx), &pb.RenewCertificateRequest{})
	if err != nil {
		if r.client.ctx.Err() == nil {
			log.WarnContext(ctx, "the certificate was not renewed", "error", err, "expires", r.expires)
		}
		if left := time.Until(r.expires); left > 0 && left < renewalInterval {
			return renewalRetry
		}
		return renewalInterval
	}
	r.expires = time.Unix(res.ExpiresUnix, 0)
	if res.Renewed {
		log.InfoContext(ctx, "certificate renewed", "expires", r.expires)
	} else if time.Until(r.expires) < renewalWindow {
		log.WarnContext(ctx, "the certificate expires with its certificate authority: replace both", "expires", r.expires)
	}
	return renewalInterval
}

// keepCertificateRenewed checks once before it returns, so that a program that runs only briefly
// renews too, and then until the client is closed.
func (c *Client) keepCertificateRenewed(ctx context.Context, config Config) {
	r := &certificateRenewer{client: c, leaf: config.leaf}
	ctx, cancel := context.WithTimeout(ctx, initialAttemptTimeout)
	defer cancel()
	wait := r.renewIfDue(ctx)
	c.background.Go(func() {
		for c.pause(c.ctx, wait) {
			wait = r.renewIfDue(c.ctx)
		}
	})
}

// transportCredentials returns the TLS of the client's connections.
func (c Config) transportCredentials(security *tls.Config) credentials.TransportCredentials {
	usual := credentials.NewTLS(security)
	if !c.isCertified() {
		return usual
	}
	renewed := security.Clone()
	renewed.NextProtos = append(slices.Clone(renewed.NextProtos), protocolRenewed)
	return renewableCredentials{usual, credentials.NewTLS(renewed), c.leaf}
}

// renewableCredentials offer protocolRenewed once the certificate has expired, or nearly so.
type renewableCredentials struct {
	credentials.TransportCredentials
	renewed credentials.TransportCredentials
	leaf    func() (*x509.Certificate, error)
}

func (c renewableCredentials) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if certificate, err := c.leaf(); err == nil && time.Until(certificate.NotAfter) < 24*time.Hour {
		return c.renewed.ClientHandshake(ctx, authority, conn)
	}
	return c.TransportCredentials.ClientHandshake(ctx, authority, conn)
}

func (c renewableCredentials) Clone() credentials.TransportCredentials {
	return renewableCredentials{c.TransportCredentials.Clone(), c.renewed.Clone(), c.leaf}
}
