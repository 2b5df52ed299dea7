package source

import (
	"strconv"

	"acquired/fsm/internal/facts"
	"acquired/fsm/kv"
)

// What the audit log records of the package's tables: see package facts.

var _ = facts.Watch(sources, func(r kv.Reader, source *Source, s *facts.Set) {
	o := s.Add(facts.Cluster, "identity source", source.Name).SeenBy(facts.Admins).Message(source.Config(r), "name", "ca")
	o.Fingerprint("ca", []byte(source.ca)).Flag("has_secret", len(source.Secret) > 0)
})

var _ = facts.Watch(links, func(_ kv.Reader, l *link, s *facts.Set) {
	s.Add(facts.Node(l.principal), "link", "to "+l.kind+" account "+strconv.QuoteToASCII(l.id)).SeenBy(facts.Admins).Text("source", l.source)
})
