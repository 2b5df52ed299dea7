package source

import (
	"strconv"

	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
)

// These declarations describe changes of the package's tables for the audit log. See package facts.

var _ = facts.Watch(sources, func(r kv.Reader, source *Source, s *facts.Set) {
	o := s.Add(facts.Cluster, "identity source", source.Name).SeenBy(facts.Admins).Message(source.Config(r), "name", "ca")
	o.Fingerprint("ca", []byte(source.ca)).Flag("has_secret", len(source.Secret) > 0)
	o.Number("version", source.Version) // it shows a change of the secret
}).Omit(facts.InLine, "Changed").
	Omit("it follows from the upgrade; whether local passwords work is recorded", "inherited").
	Omit(facts.Secret, "Secret")

var _ = facts.Watch(links, func(_ kv.Reader, l *link, s *facts.Set) {
	s.Add(facts.Node(l.principal), "link", "to "+l.kind+" account "+strconv.QuoteToASCII(l.id)).SeenBy(facts.Admins).Text("source", l.source)
}).Omit("what the source last reported; its effects on the principal are recorded", "disabledAt", "grants", "known", "texts", "unverifiedEmail").
	Omit(facts.Derived, "directory")

var (
	_ = facts.Ignore(facts.Secret, samlKeys)
	_ = facts.Ignore(facts.Traffic, lastLogins, usedLogins, statuses)
	_ = facts.Ignore("learned from a directory; the roles that follow from it are recorded", withdrawn, pinnedGroups)
)
