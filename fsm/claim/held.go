package claim

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// This file lets other packages (domains) count an amount against a project's quotas. Each such amount is stored as
// a claim, a reservation of one resource, that only the owning package can change.

// Set sets the amount of a claim that another domain manages: n of a resource, for a project. It fails if
// an increase would exceed a quota, but lowering a claim never fails. It creates the claim and the
// resource as needed, and an amount of 0 deletes the claim.
//
// The id must contain "#", so that no caller can change the claim. Set checks no permissions.
func Set(tx *command.Tx, id string, project, resource path.Path, n uint64) error {
	c, exists := claims.Get(tx, kv.StringKey(id))
	if !exists {
		rsrc, err := ensureResource(tx, resource)
		if err != nil {
			return err
		}
		if err := rsrc.checkNotPool(); err != nil {
			return err
		}
		c = claim{id: id, project: project, nodeID: tree.Find(tx, project).NodeID, placed: tx.Time}
		c.items = []item{{amount: amount{resource: rsrc.nodeID}}}
	}
	next := c
	next.items = []item{{amount: amount{c.items[0].resource, n}}}
	oldAmounts, newAmounts := c.countedAmounts(tx), next.countedAmounts(tx)
	projects := projectChain(tx, project)
	oldAmount := c.items[0].n
	for l := range limitsOn(tx, projects, 0, newAmounts) {
		if n <= oldAmount {
			break
		}
		// l.used already includes the old amount, so only the increase must fit. The limit on the largest single
		// claim applies to the whole new amount.
		if l.name != limitLargest {
			l.each -= oldAmount
		}
		if l.room() < 1 {
			return l.refuse(tx)
		}
	}
	for _, p := range projects {
		for i := range oldAmounts {
			subtractUsage(tx, p.nodeID, 0, oldAmounts[i])
			addUsage(tx, p.nodeID, 0, newAmounts[i], 1)
		}
	}
	if n == 0 {
		claims.Delete(tx.Tx, kv.StringKey(id))
	} else {
		claims.Put(tx.Tx, next)
	}
	return nil
}

// EnsureResource creates a resource for another domain, unless it exists.
func EnsureResource(tx *command.Tx, p path.Path) error {
	_, err := ensureResource(tx, p)
	return err
}

// HasRoom reports whether Set could create a claim of n of a resource.
func HasRoom(r kv.Reader, project, resource path.Path, n uint64) bool {
	rsrc, ok := resourcesByPath.Find(r, resource)
	if !ok {
		return true // Set would create the resource
	}
	if rsrc.sort != noUnits {
		return false
	}
	projects := projectChain(r, project)
	totals := rollUp(r, []amount{{rsrc.nodeID, n}})
	room, _ := roomFor(limitsOn(r, projects, 0, totals))
	return room > 0
}

// Drop deletes a claim that Set created, if it exists.
func Drop(tx *command.Tx, id string) {
	if c, ok := claims.Get(tx, kv.StringKey(id)); ok {
		_ = Set(tx, id, c.project, "", 0) // lowering never fails
	}
}
