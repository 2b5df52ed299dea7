package policy

import (
	"sync/atomic"

	"acquired/fsm/core/command"
)

// Rights holds a node's policy for each operation. A nil policy means that no clause applies. Rights are valid
// while the tree's clauses have the same Stamp, and for log times in [From, Until).
type Rights struct {
	Stamp       uint64
	From, Until int64
	// ids holds the ids of the policies in Self, so that the memo can be checked without loading a policy. Zero
	// means that the policy itself must be checked.
	ids [command.OperationCount]uint32
	// Self governs the node itself.
	Self [command.OperationCount]*Policy
	// Below holds the rights that the node's children inherit. A node without clauses of its own has the same
	// Below as its parent.
	Below *Rights
	// Source is the nearest node that has clauses, this one included, or nil.
	Source *Source
}

// A Source is a node whose clauses contributed to Rights. It records the cost of evaluating them, so that a
// cache hit is charged the same work as a miss.
type Source struct {
	NodeID uint64
	// Cost is in units of work, for this node alone.
	Cost int
	// Sets and Roles count the role sets and roles in the clauses of this node and its ancestors.
	Sets, Roles int
	Above       *Source
}

// Valid reports whether the rights apply at the given stamp and log time. It is false for nil.
func (r *Rights) Valid(stamp uint64, now int64) bool {
	return r != nil && r.Stamp == stamp && r.From <= now && now < r.Until
}

// Index prepares the rights for Closure.May. Call it once Self is complete.
func (r *Rights) Index() {
	for o, p := range r.Self {
		r.ids[o] = 0
		if p != nil && len(p.sets) > 0 {
			r.ids[o] = p.id
		}
	}
}

// May reports whether a principal with this closure may perform the operation on the node.
func (c *Closure) May(o command.Operation, r *Rights) bool {
	if id := r.ids[o]; id != 0 && c.id != 0 {
		if met, known := memoLookup(c.id, id); known {
			return met
		}
	}
	return c.Meets(r.Self[o])
}

// Held caches a principal's closure. It is valid while the applied roles have the same Stamp, and for log times
// in [From, Until).
type Held struct {
	Stamp       uint64
	From, Until int64
	Closure     *Closure
	// Cost is the work that computing the closure took.
	Cost int
	// EnabledStamp is a stamp of the table of disabled principals at which this principal was enabled, or 0.
	EnabledStamp atomic.Uint64
}

// Valid reports whether the closure applies at the given stamp and log time. It is false for nil.
func (h *Held) Valid(stamp uint64, now int64) bool {
	return h != nil && h.Stamp == stamp && h.From <= now && now < h.Until
}
