package identity

import (
	"math"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/tree"
	"acquired/fsm/tree/policy"
)

// This file computes the roles that a principal holds: those applied to it and to the directories above it, except
// the root. A closure is the set of all those roles, and is cached in the principal's node. A stamp is a value that
// changes whenever a table does, and so tells whether a cached result is still valid.

// Held returns the set of roles that a node holds at the given log time.
func Held(r kv.Reader, n *tree.Node, now int64) *policy.Closure {
	return cachedHeld(r, n, now).Closure
}

// HeldAndDisabled returns the results of Held and Disabled for a node, and caches both. Only queries may use it,
// because the work that it charges depends on the cache.
func HeldAndDisabled(v *command.ReadView, n *tree.Node) (roles *policy.Closure, isDisabled bool) {
	held, stamp := cachedHeld(v, n, v.Time), disabled.Stamp(v)
	// EnabledStamp is the version of the disabled table in which the principal was last found to be enabled.
	if held.EnabledStamp.Load() != stamp {
		if Disabled(v, n.Path) {
			return held.Closure, true
		}
		held.EnabledStamp.Store(stamp)
	}
	return held.Closure, false
}

// cachedHeld returns a node's roles, from the cache if possible. It charges the same work for a hit as for a miss.
func cachedHeld(r kv.Reader, n *tree.Node, now int64) *policy.Held {
	stamp, meter := roles.Stamp(r), kv.MeterOf(r)
	held := n.Memo.Held.Load()
	if !held.Valid(stamp, now) {
		meter.Uncounted(func() { held = findHeld(r, n, stamp, now) })
		n.Memo.Held.Store(held)
	}
	meter.ChargeOnce(worklimit.Key{Stamp: stamp, ID: n.NodeID}, held.Cost)
	return held
}

// The cost of computing a closure, in the units of package worklimit.
const (
	costOfClosure = 10
	costOfRole    = 2
)

// findHeld computes a node's roles. The result is valid until one of the applied roles starts or expires.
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

// heldNames returns the roles in force on a path and its ancestors, from the top down and possibly with duplicates.
// It calls visit for every applied role, whether or not that role is in force.
func heldNames(r kv.Reader, p path.Path, now int64, visit func(tree.Header)) (names []string) {
	for above := range p.Ancestors() {
		if above == path.Root {
			continue
		}
		for _, role := range Applied(r, above) {
			visit(role.Header)
			if role.InForce(now) {
				names = append(names, string(role.Role))
			}
		}
	}
	return names
}

// HeldRoles returns the roles that a path holds, from the top down and possibly with duplicates.
func HeldRoles(r kv.Reader, p path.Path, now int64) (held []path.Path) {
	for _, name := range heldNames(r, p, now, func(tree.Header) {}) {
		held = append(held, path.Path(name))
	}
	return held
}

// CallerRoles returns the roles of the caller's principal and the roles from addedRoles, possibly with duplicates.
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

// ClosureOf returns CallerRoles as a set. The set is empty if the caller's principal is not in the tree.
func ClosureOf(r kv.Reader, caller *command.Caller, now int64) *policy.Closure {
	n := tree.Find(r, caller.Principal)
	if n == nil {
		return policy.NewClosure(nil)
	}
	added := addedRoles(r, caller)
	if len(added) == 0 {
		return Held(r, n, now)
	}
	names := heldNames(r, n.Path, now, func(tree.Header) {})
	return policy.NewClosure(append(names, added...))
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
