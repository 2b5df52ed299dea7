package notify

import (
	"strings"

	"acquired/fsm/internal/facts"
	"acquired/fsm/kv"
)

// What the audit log records of the package's tables: see package facts.

var _ = facts.Watch(destinations, func(_ kv.Reader, d *Destination, s *facts.Set) {
	o := s.Add(facts.Cluster, "notification destination", d.Name).SeenBy(facts.Admins)
	o.Text("host", hostOf(d.Address)).Text("from", d.From).Text("tls", d.TLS).Text("username", d.Username)
	o.Flag("has_password", len(d.SealedPassword) > 0).Fingerprint("ca", d.CA).List("events", d.Events)
	o.Number("version", d.Version) // it shows a change of the password, or of the rest of a URL
}).Omit(facts.Traffic, "Pending", "Failed", "Delivered", "Dropped", "Error", "failures", "queue", "retryAt").
	Omit(facts.Secret, "SealedPassword", "SecretID")

// hostOf leaves out the path of a URL, which often holds a token, and its user and password.
func hostOf(address string) string {
	if _, rest, isURL := strings.Cut(address, "://"); isURL {
		address = rest
	}
	if end := strings.IndexAny(address, "/?#"); end >= 0 {
		address = address[:end]
	}
	return address[strings.LastIndexByte(address, '@')+1:]
}

var (
	_ = facts.Ignore(facts.Traffic, messages)
	_ = facts.Ignore(facts.Derived, suppressions, suppressionsByTime, counters)
)
