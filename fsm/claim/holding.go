package claim

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	units "acquired/fsm/core/unit"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// A Holding describes claims (reservations that count against quotas) that another package manages for a principal,
// such as those of running jobs. The project and the resources must exist. Amounts are given in the order of
// Resources.
type Holding struct {
	Project   path.Path
	Principal tree.Ref
	Resources []path.Path
}

// holdingCounters sums the claims of holdings in each project, without its subprojects. It is empty below format 6.
var holdingCounters = kv.NewTable(&Schema, "claim/holding", (*counter).fields, func(c counter) counterKey { return c.at }, kv.Resident)

// countHolding adds the claim to holdingCounters, or subtracts it if sign is -1.
func (c *claim) countHolding(tx *command.Tx, sign int64) {
	for _, counted := range c.countedAmounts(tx) {
		// Principal 0 is the total for the project.
		for _, principal := range slices.Compact([]uint64{0, c.principal}) {
			key := counterKey{c.nodeID, counted.resource, principal}
			before, _ := holdingCounters.Get(tx, key)
			if n := int64(before.n) + sign*int64(counted.n); n > 0 {
				holdingCounters.Put(tx.Tx, counter{key, uint64(n)})
			} else {
				holdingCounters.Delete(tx.Tx, key)
			}
		}
	}
}

// checkKeepsScale rejects a change of the resource's unit that would make the amounts of existing holdings wrong.
func (r *resource) checkKeepsScale(tx *command.Tx, to units.Unit) error {
	if tx.Format < 6 {
		return nil
	}
	from := UnitOf(tx, r.path)
	// Only sizes and millicores affect the scale of a holding's amounts.
	isScaled := func(u units.Unit) bool { return u.Ratio(units.Bytes) != nil || u.Ratio("millicores") != nil }
	if from == to || !isScaled(from) && !isScaled(to) {
		return nil
	}
	for c := range holdingCounters.All(tx) {
		if c.at.resource == r.nodeID {
			return fault.Conflict.New(`cannot change the unit of %s while queues count running jobs in it: first turn off the counting with "acquired job change-queue"`, r.path).
				With("resource", string(r.path))
		}
	}
	return nil
}

// CheckHoldable checks that a Holding can use a resource: it must exist, and must not be a pool.
func CheckHoldable(r kv.Reader, resource path.Path) error {
	rsrc, ok := resourcesByPath.Find(r, resource)
	if !ok {
		return command.NotFound(resource)
	}
	return rsrc.checkNotPool()
}

func (r *resource) checkNotPool() error {
	if r.sort != noUnits {
		return fault.Conflict.New("%s is a pool of individual units, so it cannot be claimed by amount", r.path).With("resource", string(r.path))
	}
	return nil
}

// Place creates a claim even if it exceeds a quota, so check Headroom before starting anything new. It does
// nothing if all amounts are 0, or if a counter would exceed MaxAmount. The id must contain "#", so that
// no caller can change the claim.
func (h *Holding) Place(tx *command.Tx, id string, amounts []uint64) {
	projects := projectChain(tx, h.Project)
	c := claim{id: id, project: h.Project, nodeID: projects[0].nodeID, placed: tx.Time}
	if h.Principal.NodeID != 0 {
		c.principal, c.name = h.Principal.NodeID, h.Principal.Current(tx)
	}
	for i, resource := range h.Resources {
		if amounts[i] > 0 {
			c.items = append(c.items, itemOf(tx, resource, amounts[i]))
		}
	}
	totals := c.countedAmounts(tx)
	// /project has the largest counters, so it is enough to check those for overflow.
	top := projects[len(projects)-1]
	overflows := func(a amount) bool { return usageAt(tx, counterKey{top.nodeID, a.resource, 0})+a.n > MaxAmount }
	if len(totals) == 0 || slices.ContainsFunc(totals, overflows) {
		return
	}
	for _, p := range projects {
		for _, counted := range totals {
			addUsage(tx, p.nodeID, c.principal, counted, 1)
		}
	}
	c.countHolding(tx, 1)
	claims.Insert(tx.Tx, c)
}

func itemOf(r kv.Reader, resource path.Path, n uint64) item {
	rsrc, _ := resourcesByPath.Find(r, resource)
	return item{amount: amount{rsrc.nodeID, n}, parts: rsrc.parts}
}

// DropHolding deletes a claim that Holding.Place created, if it exists. Its id can be reused at once.
func DropHolding(tx *command.Tx, id string) {
	if c, ok := claims.Get(tx, kv.StringKey(id)); ok {
		c.subtractFromCounters(tx)
		c.countHolding(tx, -1)
		claims.Delete(tx.Tx, kv.StringKey(id))
	}
}

// isOfHolding reports whether another domain manages the claim for a principal.
func (c *claim) isOfHolding() bool { return c.principal != 0 && strings.Contains(c.id, "#") }

// IDsWithPrefix returns the ids with the given prefix among the claims on a resource.
func IDsWithPrefix(r kv.Reader, resource path.Path, prefix string) (ids []string) {
	rsrc, _ := resourcesByPath.Find(r, resource)
	for c := range claimsByResource.Scan(r, idKey(rsrc.nodeID), kv.StringKey(prefix), false) {
		if !strings.HasPrefix(c.id, prefix) {
			break
		}
		ids = append(ids, c.id)
	}
	return ids
}
