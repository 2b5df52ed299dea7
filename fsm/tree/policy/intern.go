package policy

import (
	"slices"
	"sync"
	"sync/atomic"
)

// interned deduplicates policies and closures for the whole process, so that equal values share a pointer.
//
// A role keeps its number forever, so that values created at different times can be compared. The maps of
// policies and closures are cleared when they are full. A value that is still in use then coexists with an
// equal one that has another id, which only costs separate entries in the memo.
var interned = struct {
	sync.Mutex
	roles    map[string]uint32
	policies map[string]*Policy
	closures map[string]*Closure
}{
	roles:    make(map[string]uint32),
	policies: make(map[string]*Policy),
	closures: make(map[string]*Closure),
}

// maxInterned limits the number of interned policies, and of interned closures.
const maxInterned = 1 << 18

// lastID is the last id that was given to a policy or closure. A process never reuses an id.
var lastID atomic.Uint64

// nextID returns a new id, or 0 if the process has run out of them. Results for id 0 are not memoized.
func nextID() uint32 {
	if id := lastID.Add(1); id < 1<<idBits {
		return uint32(id)
	}
	return 0
}

// roleNumber returns a role's number, which it assigns on first use. The caller must lock interned.
func roleNumber(name string) uint32 {
	number, ok := interned.roles[name]
	if !ok {
		number = uint32(len(interned.roles))
		interned.roles[name] = number
	}
	return number
}

// And returns the policy that requires everything that p requires, and one role from each of the sets. Here a
// nil p requires nothing.
func And(p *Policy, sets ...[]string) *Policy {
	interned.Lock()
	defer interned.Unlock()
	var all []roleSet
	if p != nil {
		all = append(all, p.sets...)
	}
	for _, names := range sets {
		all = append(all, newRoleSet(names))
	}
	canonical := canonicalize(all)
	key := string(appendSets(nil, canonical))
	if found, ok := interned.policies[key]; ok {
		return found
	}
	created := newPolicy(nextID(), key, canonical)
	if len(interned.policies) >= maxInterned {
		clear(interned.policies)
	}
	interned.policies[key] = created
	return created
}

// NewClosure returns the closure that holds the named roles. Their order and duplicates do not matter.
func NewClosure(names []string) *Closure {
	interned.Lock()
	defer interned.Unlock()
	roles := newRoleSet(names)
	key := string(appendRoles(nil, roles))
	if found, ok := interned.closures[key]; ok {
		return found
	}
	sortedNames := slices.Compact(slices.Sorted(slices.Values(names)))
	created := &Closure{id: nextID(), roles: roles, names: sortedNames}
	if len(interned.closures) >= maxInterned {
		clear(interned.closures)
	}
	interned.closures[key] = created
	return created
}

// newRoleSet converts role names to sorted, distinct numbers. The caller must lock interned.
func newRoleSet(names []string) roleSet {
	set := make(roleSet, len(names))
	for i, name := range names {
		set[i] = roleNumber(name)
	}
	slices.Sort(set)
	return slices.Compact(set)
}
