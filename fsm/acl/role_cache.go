package acl

import (
	"iter"
	"sync"
	"sync/atomic"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
)

// This file remembers the users and workloads to which each role is applied. Only queries may
// use it, because the work that it charges depends on the cache.

// A cache belongs to one version of the applied roles, which stamp identifies, and holds at most one pointer for
// each applied role. Its nodes cannot be stale, because renaming or removing a node with roles changes the stamp.
type cache struct {
	stamp  uint64
	byRole sync.Map // of path.Path to []*tree.Node
}

// lastUsed is the only cache that the process keeps.
var lastUsed atomic.Pointer[cache]

func cacheOf(v *command.ReadView) *cache {
	stamp := identity.RolesStamp(v)
	c := lastUsed.Load()
	if c == nil || c.stamp != stamp {
		c = &cache{stamp: stamp}
		lastUsed.Store(c)
	}
	return c
}

// AppliedTo returns the nodes of identity.AppliedTo that are at or below /user or /workload.
func AppliedTo(v *command.ReadView, role path.Path) iter.Seq[*tree.Node] {
	return func(yield func(*tree.Node) bool) {
		c := cacheOf(v)
		cached, ok := c.byRole.Load(role)
		if !ok {
			c.scan(v, role, yield)
			return
		}
		meter := kv.MeterOf(v)
		for _, n := range cached.([]*tree.Node) {
			meter.Charge(1)
			if !yield(n) {
				return
			}
		}
	}
}

// scan yields a role's nodes from the state, and caches them if the caller reads them all.
func (c *cache) scan(v *command.ReadView, role path.Path, yield func(*tree.Node) bool) {
	var nodes []*tree.Node
	allExist := true
	for p := range identity.AppliedTo(v, role) {
		if !tree.Users.Covers(p) && !tree.Workloads.Covers(p) {
			continue
		}
		n := tree.Find(v, p)
		if n == nil {
			allExist = false // the node could be created without a change of the stamp
			continue
		}
		if !yield(n) {
			return
		}
		nodes = append(nodes, n)
	}
	if allExist && len(nodes) > 0 {
		c.byRole.Store(role, nodes)
	}
}
