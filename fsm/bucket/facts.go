package bucket

import (
	"acquired/fsm/internal/facts"
	"acquired/fsm/kv"
)

// What the audit log records of the package's tables: see package facts.

var _ = facts.Watch(stores, func(_ kv.Reader, store *Store, s *facts.Set) {
	o := s.Add(facts.Cluster, "store", store.Name).SeenBy(facts.Admins).Message(store.Settings(), "name")
	o.List("draining", store.Draining).Text("default_tier", store.Default)
})

var _ = facts.Watch(placements, func(_ kv.Reader, p *Placement, s *facts.Set) {
	s.Add(facts.Node(p.dataset), "placement", "").Text("store", p.Store).Text("bucket", p.Bucket).Text("prefix", p.Prefix)
})
