package notify

import (
	"strings"

	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
)

// This file declares which table changes appear in the audit log: see package facts.

var _ = facts.Watch(destinations, func(_ kv.Reader, d *Destination, s *facts.Set) {
	o := s.Add(facts.Cluster, "notification destination", d.Name).SeenBy(facts.Admins)
	o.Text("host", hostOf(d.Address)).Text("from", d.From).Text("tls", d.TLS).Text("username", d.Username)
	o.Flag("has_password", len(d.SealedPassword) > 0).Fingerprint("ca", d.CA).List("events", d.Events).List("changes", d.Changes)
	o.Number("version", d.Version) // reveals that the password or the hidden part of a URL has changed
}).Omit(facts.Traffic, "Pending", "Failed", "Delivered", "Dropped", "Error", "failures", "queue", "retryAt", "Cursor", "cursorTime").
	Omit(facts.Secret, "SealedPassword", "SecretID")

// hostOf returns only the host and port of an address. It drops the user, password and path of a URL, which often
// hold secrets.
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
