package claim

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// Set makes a claim that another domain manages hold n of a resource for a project, within the
// project's quotas. It creates the claim and the resource as needed, and 0 deletes the claim.
// Lowering a claim never fails.
//
// The id must contain "#", so that no caller can change the claim. Set checks no permissions.
func Set(tx *command.Tx, id string, project, resource path.Path, n uint64) error {
	c, exists := claims.Get(tx, kv.StringKey(id))
	if !exists {
		of, err := makeResource(tx, resource)
		if err != nil {
			return err
		}
		if err := of.checkNotPool(); err != nil {
			return err
		}
		c = claim{id: id, project: project, born: tree.Find(tx, project).Born, placed: tx.Time, items: []item{{amount: amount{resource: of.born}}}}
	}
	next := c
	next.items = []item{{amount: amount{c.items[0].resource, n}}}
	before, after := c.counted(tx), next.counted(tx)
	projects, had := above(tx, project), c.items[0].n
	for l := range limitsOn(tx, projects, 0, after) {
		if n <= had {
			break
		}
		if l.name != limitLargest {
			l.each -= had
		}
		if l.room() < 1 {
			return l.refuse(tx)
		}
	}
	for _, p := range projects {
		for i := range before {
			subtract(tx, p.born, 0, before[i])
			add(tx, p.born, 0, after[i], 1)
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
	_, err := makeResource(tx, p)
	return err
}

// HasRoom reports whether Set could create a claim of n of a resource.
func HasRoom(r kv.Reader, project, resource path.Path, n uint64) bool {
	of, ok := resourcesByPath.Find(r, resource)
	if !ok || of.sort != noUnits {
		return !ok
	}
	room, _ := roomFor(limitsOn(r, above(r, project), 0, count(r, []amount{{of.born, n}})))
	return room > 0
}

// Drop deletes a claim of Set, if it exists.
func Drop(tx *command.Tx, id string) {
	if c, ok := claims.Get(tx, kv.StringKey(id)); ok {
		_ = Set(tx, id, c.project, "", 0) // lowering never fails
	}
}
