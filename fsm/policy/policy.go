// Package policy compares what an operation needs with what a principal holds. It knows no
// names except those of roles, and neither tables nor time.
//
// A Policy is what an operation on a node needs, and a Closure what a principal holds. Both
// never change, and equal ones are the same pointer: most of the tree has the same few
// policies, and principals with the same roles share a closure. Whether a closure meets a
// policy never changes either. So the results are remembered, and none of them can be stale.
package policy

import (
	"encoding/binary"
	"slices"
)

// Policy is a list of role sets, of each of which one role must be held. The
// zero value is met by everybody. No policy at all, nil, is met by nobody.
type Policy struct {
	id uint32
	// flat are the sets one after the other, each after its length: what is looked
	// at together lies together.
	flat []uint32
	sets []roleSet
	key  string
}

func newPolicy(id uint32, key string, sets []roleSet) *Policy {
	return &Policy{id: id, flat: flatten(sets), sets: sets, key: key}
}

// Key is equal for equal policies, within one process. Their pointers may differ, depending on what
// the process has remembered.
func (p *Policy) Key() string {
	if p == nil {
		return "none" // no key of a policy: that of an empty set is four zeros, and others are longer
	}
	return p.key
}

// roleSet holds ids of roles in ascending order.
type roleSet []uint32

// Closure is the roles that a principal holds. The zero value holds none.
type Closure struct {
	id    uint32
	roles []uint32 // ascending
	// names are those of the roles, sorted.
	names []string
}

// Roles returns the names of the roles, sorted. Nobody may change the slice.
func (c *Closure) Roles() []string { return c.names }

// Meets says whether the closure holds a role of each set of the policy.
func (c *Closure) Meets(p *Policy) bool {
	if p == nil {
		return false
	}
	if len(p.sets) == 0 {
		return true
	}
	if c.id == 0 || p.id == 0 {
		return c.meets(p)
	}
	if met, known := recall(c.id, p.id); known {
		return met
	}
	met := c.meets(p)
	remember(c.id, p.id, met)
	return met
}

func (c *Closure) meets(p *Policy) bool {
	for rest := p.flat; len(rest) > 0; {
		end := 1 + rest[0]
		if !c.holdsOne(rest[1:end]) {
			return false
		}
		rest = rest[end:]
	}
	return true
}

func flatten(sets []roleSet) (flat []uint32) {
	for _, set := range sets {
		flat = append(append(flat, uint32(len(set))), set...)
	}
	return slices.Clip(flat)
}

func (c *Closure) holdsOne(set roleSet) bool {
	for _, role := range set {
		if _, ok := slices.BinarySearch(c.roles, role); ok {
			return true
		}
	}
	return false
}

// maxCompared is how many sets are compared with each other, which takes quadratic time.
const maxCompared = 64

// canonical orders the sets, and leaves out repeated ones. Unless they are very many, it also leaves out
// those that another set implies.
func canonical(sets []roleSet) []roleSet {
	slices.SortFunc(sets, func(a, b roleSet) int {
		if len(a) != len(b) {
			return len(a) - len(b)
		}
		return slices.Compare(a, b)
	})
	sets = slices.CompactFunc(sets, slices.Equal[roleSet])
	if len(sets) > maxCompared {
		return sets
	}
	var kept []roleSet
	for _, set := range sets {
		implied := slices.ContainsFunc(kept, func(other roleSet) bool { return contains(set, other) })
		if !implied {
			kept = append(kept, set)
		}
	}
	return kept
}

// contains says whether every role of the other set is in the set.
func contains(set, other roleSet) bool {
	for _, role := range other {
		if _, ok := slices.BinarySearch(set, role); !ok {
			return false
		}
	}
	return true
}

func appendSets(b []byte, sets []roleSet) []byte {
	for _, set := range sets {
		b = binary.LittleEndian.AppendUint32(b, uint32(len(set)))
		b = appendRoles(b, set)
	}
	return b
}

func appendRoles(b []byte, roles []uint32) []byte {
	for _, role := range roles {
		b = binary.LittleEndian.AppendUint32(b, role)
	}
	return b
}
