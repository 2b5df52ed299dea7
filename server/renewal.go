package server

import (
	"log/slog"
	"math"
	"time"

	"acquired/proto/fault"
	"acquired/server/transport/pki"
)

// This file replaces the certificates and gossip keys of a running node, and warns before a certificate expires.

const (
	// certificateNotice is how long before its certificate expires the node begins to log a daily warning.
	certificateNotice = 30 * 24 * time.Hour
	// hourlyNotice is how long before the expiry the warnings become hourly.
	hourlyNotice = 48 * time.Hour
	// webCertificateNotice is shorter, because ACME clients renew only 30 days before expiry.
	webCertificateNotice = 14 * 24 * time.Hour

	renewHint = "renew it with acquired cluster renew"
)

// RenewCredentials replaces the node's certificate and trusted CAs, without interrupting any call. The new credentials
// must be for the same node.
func (n *Node) RenewCredentials(credentials *pki.Credentials) error {
	if err := n.config.Credentials.Renew(credentials); err != nil {
		return fault.Invalid.New("%v", err)
	}
	n.store.ReconnectPeers()
	n.log.LogAttrs(n.life, slog.LevelInfo, "certificate renewed", slog.Time("expires", credentials.Expires()))
	n.recheckCertificates()
	return nil
}

// recheckCertificates wakes watchCertificate.
func (n *Node) recheckCertificates() {
	select {
	case n.renewed <- struct{}{}:
	default:
	}
}

// watchCertificate runs until the node stops, and logs repeatedly while the node's certificate or the HTTPS certificate
// is about to expire or has expired.
func (n *Node) watchCertificate() {
	for {
		expires := n.config.Credentials.Expires()
		left := time.Until(expires)
		switch {
		case left <= 0:
			n.log.LogAttrs(n.life, slog.LevelError, "the certificate of this node expired", slog.Time("at", expires), slog.String("do", renewHint))
		case left < certificateNotice:
			n.log.LogAttrs(n.life, slog.LevelWarn, "the certificate of this node expires soon", slog.Time("at", expires), slog.String("do", renewHint))
		}
		pause := time.NewTimer(min(nextCheckDelay(left), n.logWebCertificateExpiry()))
		select {
		case <-pause.C:
		case <-n.renewed:
			pause.Stop()
		case <-n.life.Done():
			pause.Stop()
			return
		}
	}
}

// logWebCertificateExpiry logs if the HTTPS certificate is about to expire or has expired, and
// returns the time until the next check.
func (n *Node) logWebCertificateExpiry() time.Duration {
	expires, ok := n.webCertificateExpiry()
	if !ok {
		return math.MaxInt64
	}
	left, hint := time.Until(expires), slog.String("do", "replace the files https.certificate and https.key")
	switch {
	case left <= 0:
		n.log.LogAttrs(n.life, slog.LevelError, "the HTTPS certificate has expired", slog.Time("at", expires), hint)
	case left < webCertificateNotice:
		n.log.LogAttrs(n.life, slog.LevelWarn, "the HTTPS certificate expires soon", slog.Time("at", expires), hint)
	}
	return nextCheckDelay(left)
}

// nextCheckDelay returns how long to wait before checking again a certificate that is valid for the time left. In the
// final hour, the next check falls exactly on the expiry.
func nextCheckDelay(left time.Duration) time.Duration {
	switch {
	case left > 0 && left < time.Hour:
		return left
	case left < hourlyNotice:
		return time.Hour
	}
	return 24 * time.Hour
}

// expiryWarning returns a warning about a node certificate that has expired or expires soon, and otherwise "".
func expiryWarning(expires, now time.Time) string {
	at := expires.UTC().Format(time.RFC3339)
	switch left := expires.Sub(now); {
	case left <= 0:
		return "the certificate of this node expired at " + at + ": it can neither accept nor make calls; " + renewHint
	case left < certificateNotice:
		return "the certificate of this node expires at " + at + "; " + renewHint
	}
	return ""
}

// certificateExpired returns a message if the node's certificate has expired, and otherwise "".
func (n *Node) certificateExpired() string {
	if expires := n.config.Credentials.Expires(); !time.Now().Before(expires) {
		return expiryWarning(expires, time.Now())
	}
	return ""
}

// SetGossipKeys changes the gossip keys of the node: see GossipConfig.
func (n *Node) SetGossipKeys(key, other []byte) error { return n.store.ReplaceGossipKeys(key, other) }
