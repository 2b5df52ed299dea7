package request

import (
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
)

// This file declares which table changes appear in the audit log: see package facts.

var _ = facts.Watch(policies, func(_ kv.Reader, p *sitePolicy, s *facts.Set) {
	o := s.Add(facts.Cluster, "request policy", "")
	o.Text("require_reason", p.requireReason).Text("reason_help", p.reasonHelp).Text("pools", string(p.pools))
})

var (
	_ = facts.Ignore("each step of a request has a line, and an approval has the changes that it made", requests)
	_ = facts.Ignore(facts.Derived, lapses, counts, archive)
)
