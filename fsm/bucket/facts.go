package bucket

import (
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
)

// These declarations tell the audit log which changes to the package's tables to record. See package facts.

var _ = facts.Watch(stores, func(_ kv.Reader, store *Store, s *facts.Set) {
	o := s.Add(facts.Cluster, "store", store.Name).SeenBy(facts.Admins).Message(store.Settings(), "name")
	o.List("draining", store.Draining).Text("default_tier", store.Default).Text("owner", store.Owner)
	o.Number("version", store.Version) // reveals that the secret changed, without recording it
}).Omit(facts.Secret, "SealedSecret").
	Omit(facts.InLine, "Created").
	Omit("found out by probing the store", "BlockCopies", "DirectUploads", "LendsKeys", "MD5Only", "Warnings")

var _ = facts.Watch(placements, func(_ kv.Reader, p *Placement, s *facts.Set) {
	s.Add(facts.Node(p.dataset), "placement", "").Text("store", p.Store).Text("bucket", p.Bucket).Text("prefix", p.Prefix).
		Flag("current_versions_only", p.CurrentOnly)
})

var (
	_ = facts.Ignore(facts.Secret, fileKeys)
	_ = facts.Ignore(facts.InLine, loans)
	_ = facts.Ignore(facts.Derived, expiries, loanCounts)
)
