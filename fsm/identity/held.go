package identity

import (
	"math"

	"acquired/fsm/command"
	"acquired/fsm/internal/budget"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/policy"
	"acquired/fsm/tree"
)

// Held gives the closure of the roles that the node at the path holds at the log
// time: those in force on it and on its ancestors, the root excepted.
func Held(r kv.Reader, n *tree.Node, now int64) *policy.Closure {
	return cachedHeld(r, n, now).Closure
}

// HeldAndDisabled returns Held and Disabled of a node, both cached. It is for queries: the work that it is
// charged depends on the cache.
func HeldAndDisabled(v *command.Reading, n *tree.Node) (roles *policy.Closure, isDisabled bool) {
	held, stamp := cachedHeld(v, n, v.Time), disabled.Stamp(v)
	if held.EnabledStamp.Load() != stamp {
		if Disabled(v, n.Path) {
			return held.Closure, true
		}
		held.EnabledStamp.Store(stamp)
	}
	return held.Closure, false
}

func cachedHeld(r kv.Reader, n *tree.Node, now int64) *policy.Held {
	stamp, meter := roles.Stamp(r), kv.MeterOf(r)
	held := n.Memo.Held.Load()
	if !held.Valid(stamp, now) {
		meter.Uncounted(func() { held = findHeld(r, n, stamp, now) })
		n.Memo.Held.Store(held)
	}
	meter.ChargeOnce(budget.Key{Stamp: stamp, ID: n.Born}, held.Cost)
	return held
}

// What it costs to work out a closure, in the units of package budget.
const (
	costOfClosure = 10
	costOfRole    = 2
)

func findHeld(r kv.Reader, n *tree.Node, stamp uint64, now int64) *policy.Held {
	held := &policy.Held{Stamp: stamp, From: now, Until: math.MaxInt64, Cost: costOfClosure}
	names := heldNames(r, n.Path, now, func(h tree.Header) {
		held.Cost += costOfRole
		if at, ok := h.Boundary(now); ok {
			held.Until = min(held.Until, at)
		}
	})
	held.Closure = policy.NewClosure(names)
	return held
}

// heldNames gives the roles in force on the path and above it, in the order of
// the way down, and shows each header to seen. A role may occur again.
func heldNames(r kv.Reader, p path.Path, now int64, seen func(tree.Header)) (names []string) {
	for above := range p.Ancestors() {
		if above == path.Root {
			continue
		}
		for _, role := range Applied(r, above) {
			seen(role.Header)
			if role.InForce(now) {
				names = append(names, string(role.Role))
			}
		}
	}
	return names
}

// HeldRoles gives the roles that a path holds, in the order of the way down. A
// role may occur again.
func HeldRoles(r kv.Reader, p path.Path, now int64) (held []path.Path) {
	for _, name := range heldNames(r, p, now, func(tree.Header) {}) {
		held = append(held, path.Path(name))
	}
	return held
}

// CallerRoles gives the roles that a caller holds: those of its principal, and
// those of addedRoles. A role may occur again.
func CallerRoles(r kv.Reader, caller *command.Caller, now int64) []path.Path {
	held := HeldRoles(r, caller.Principal, now)
	for _, name := range addedRoles(r, caller) {
		held = append(held, path.Path(name))
	}
	return held
}

// addedRoles returns the roles that the scopes of a caller's token give, and its FormerRoles.
func addedRoles(r kv.Reader, caller *command.Caller) []string {
	names := scopeRoles(r, caller)
	for _, role := range caller.FormerRoles {
		names = append(names, string(role))
	}
	return names
}

// ClosureOf gives the closure of CallerRoles.
func ClosureOf(r kv.Reader, caller *command.Caller, now int64) *policy.Closure {
	n := tree.Find(r, caller.Principal)
	if n == nil {
		return policy.NewClosure(nil)
	}
	given := addedRoles(r, caller)
	if len(given) == 0 {
		return Held(r, n, now)
	}
	names := heldNames(r, n.Path, now, func(tree.Header) {})
	return policy.NewClosure(append(names, given...))
}

// HeldChanged reports whether the transaction has changed a table that HeldAndDisabled or ClosureOf
// reads, other than the tree. Undone changes do not count.
func HeldChanged(tx *kv.Tx) bool {
	return hasChanged(tx, roles) || hasChanged(tx, disabled) || hasChanged(tx, issuers)
}

func hasChanged[K kv.Key, V any](tx *kv.Tx, table *kv.Table[K, V]) bool {
	for range table.ChangedSince(tx, 0) {
		return true
	}
	return false
}
