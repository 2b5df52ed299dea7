package acl

import (
	"acquired/fsm/core/worklimit"
	"acquired/fsm/tree"
	"acquired/fsm/tree/policy"
)

// A command has a budget of work, and must be charged the same amount on every server. The cache of compiled
// clauses (access rules) differs between servers, so the reads that fill it are not charged. Instead a command pays
// for each check, and once for each node whose clauses it needs, as if the cache started empty. Such a node is
// called a source. Like the prices of package kv, these prices can only change with a new format.

// costOfSubtreeNode is the price of each node in a subtree that is renamed or removed. Such a walk reads each node
// once, so most of its reads miss the CPU's cache.
const costOfSubtreeNode = 30

// costOfCheck returns the price of one permission check. It grows with the length of the path, for the walk towards
// the root, and with the number of roles in the policy, for comparing them with the principal's roles.
func costOfCheck(n *tree.Node, source *policy.Source) int {
	cost := 1 + len(n.Path)/32
	if source != nil {
		cost += source.Roles / 64
	}
	return cost
}

// sourceOf computes the price of compiling a node's clauses with applyClauses. above is the nearest ancestor that
// has clauses, or nil. The Sets and Roles of the result include the inherited sets and roles.
func sourceOf(n *tree.Node, clauses []tree.Clause, above *policy.Source) *policy.Source {
	s := &policy.Source{NodeID: n.NodeID, Above: above}
	for i := range clauses {
		s.Sets += len(clauses[i].Sets)
		for _, set := range clauses[i].Sets {
			s.Roles += len(set)
		}
	}
	s.Cost = 10 + 3*len(clauses) + 3*s.Sets + s.Roles
	if above != nil {
		s.Sets += above.Sets
		s.Roles += above.Roles
	}
	// The inherited sets are sorted and compared again, so this term covers all sets and roles. It is quadratic up
	// to 32 sets, and linear beyond that.
	s.Cost += (s.Sets + s.Roles) * min(s.Sets, 32) / 16
	return s
}

// chargeSources charges for a source and its ancestors, but only once for each node id (NodeID) and version of the
// clauses (stamp).
func chargeSources(meter *worklimit.Meter, stamp uint64, s *policy.Source) {
	// If a source has already been charged, so have its ancestors.
	for s != nil && meter.ChargeOnce(worklimit.Key{Stamp: stamp, ID: s.NodeID}, s.Cost) {
		s = s.Above
	}
}
