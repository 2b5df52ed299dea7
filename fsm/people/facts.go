package people

import (
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
)

// These declarations describe changes of the package's tables for the audit log. See package facts.

var _ = facts.Watch(termsTable, func(_ kv.Reader, t *terms, s *facts.Set) {
	s.Add(facts.Cluster, "terms of use", "").Number("version", t.version).Text("text", t.text)
}).Omit(facts.InLine, "changed")

var _ = facts.Ignore(facts.InLine, acceptances)
