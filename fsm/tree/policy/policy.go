package policy

import (
	"encoding/binary"
	"slices"
)

// Policy is a list of role sets. To meet it, a principal must hold one role from each set. Everyone meets the
// zero value, and no one meets a nil Policy.
type Policy struct {
	id uint32
	// flat holds the same sets in one slice, each preceded by its length, for memory locality.
	flat []uint32
	sets []roleSet
	key  string
}

func newPolicy(id uint32, key string, sets []roleSet) *Policy {
	return &Policy{id: id, flat: flatten(sets), sets: sets, key: key}
}

// Key returns a string that is equal for equal policies, within one process. Use it to compare policies,
// because equal ones do not always share a pointer.
func (p *Policy) Key() string {
	if p == nil {
		return "none" // cannot be a real key, which is empty, four zeros, or longer
	}
	return p.key
}

// roleSet holds role numbers in ascending order.
type roleSet []uint32

// Closure is the set of all roles that a principal holds. The zero value holds none.
type Closure struct {
	id    uint32
	roles []uint32 // ascending
	// names holds the names of the roles, sorted.
	names []string
}

// Roles returns the names of the roles, sorted. The caller must not modify the slice.
func (c *Closure) Roles() []string { return c.names }

// Meets reports whether the closure holds a role from each of the policy's sets.
func (c *Closure) Meets(p *Policy) bool {
	if p == nil {
		return false
	}
	if len(p.sets) == 0 {
		return true
	}
	if c.id == 0 || p.id == 0 {
		return c.evaluate(p)
	}
	if met, known := memoLookup(c.id, p.id); known {
		return met
	}
	met := c.evaluate(p)
	memoStore(c.id, p.id, met)
	return met
}

// evaluate implements Meets without the memo.
func (c *Closure) evaluate(p *Policy) bool {
	for rest := p.flat; len(rest) > 0; {
		end := 1 + rest[0]
		if !c.holdsAny(rest[1:end]) {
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

func (c *Closure) holdsAny(set roleSet) bool {
	for _, role := range set {
		if _, ok := slices.BinarySearch(c.roles, role); ok {
			return true
		}
	}
	return false
}

// maxCompared is the largest number of sets that canonicalize compares pairwise, which takes quadratic time.
const maxCompared = 64

// canonicalize sorts the sets and removes duplicates. If at most maxCompared remain, it also removes each set
// that is implied by a subset of it.
func canonicalize(sets []roleSet) []roleSet {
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
		implied := slices.ContainsFunc(kept, func(other roleSet) bool { return containsAll(set, other) })
		if !implied {
			kept = append(kept, set)
		}
	}
	return kept
}

// containsAll reports whether set contains every role in other.
func containsAll(set, other roleSet) bool {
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
