package claim

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A claim reserves amounts of resources for a project, and counts against the project's quotas. In a pool, such as
// a range of IP addresses, the claim holds specific units, which are stored as ranges (spans).

// Change sets new amounts for resources that a claim already holds.
var Change = command.Since(2, command.Routine(command.Define(&Commands, "claim.change", mayChange, changeClaim)))

func mayChange(_ kv.Reader, req *pb.ChangeClaimRequest) ([]command.Need, error) {
	if err := ledger.CheckID(req.Id); err != nil {
		return nil, err
	}
	items, err := parseItems(req.Items)
	if err != nil {
		return nil, err
	}
	if len(items) == 0 {
		return nil, fault.Invalid.New("at least one resource is required")
	}
	for _, it := range items {
		if it.units != nil {
			return nil, fault.Invalid.New("%s: only the amount of a claim can be changed, not its individual units", it.path)
		}
	}
	return command.Public(nil, req)
}

// changeClaim is the body of Change. It checks quotas only for the amounts that grow.
func changeClaim(tx *command.Tx, req *pb.ChangeClaimRequest) (*pb.ChangeClaimResponse, error) {
	current, err := findManagedClaim(tx, req.Id)
	if err != nil {
		return nil, err
	}
	next := current
	next.items = slices.Clone(current.items)
	items, _ := parseItems(req.Items)
	for _, want := range items {
		rsrc, _ := resourcesByPath.Find(tx, want.path)
		i := slices.IndexFunc(next.items, func(it item) bool { return it.resource == rsrc.nodeID })
		if i < 0 {
			return nil, fault.Conflict.New("claim %s does not include %s: place a separate claim for it", current.id, want.path).With("id", current.id)
		}
		if want.n > current.items[i].n {
			if err := project.CheckNotArchived(tx, current.project); err != nil {
				return nil, err
			}
		}
		next.items[i].n = want.n
		if rsrc.sort == noUnits {
			continue
		}
		if err := next.changeUnits(tx, &rsrc, i); err != nil {
			return nil, err
		}
	}
	oldAmounts, newAmounts := current.countedAmounts(tx), next.countedAmounts(tx)
	projects := projectChain(tx, current.project)
	for l := range limitsOn(tx, projects, current.principal, newAmounts) {
		i := slices.IndexFunc(oldAmounts, func(a amount) bool { return a.resource == l.key.resource })
		oldAmount := oldAmounts[i].n
		if l.each <= oldAmount {
			continue // an amount that does not grow always fits
		}
		// l.used already includes the old amount, so only the increase must fit. The limit on the largest single
		// claim applies to the whole new amount.
		if l.name != limitLargest {
			l.each -= oldAmount
		}
		if l.room() < 1 {
			return nil, l.refuse(tx)
		}
	}
	for _, p := range projects {
		for i := range oldAmounts {
			subtractUsage(tx, p.nodeID, current.principal, oldAmounts[i])
			addUsage(tx, p.nodeID, current.principal, newAmounts[i], 1)
		}
	}
	claims.Put(tx.Tx, next)
	names := acl.NamesFor(tx, &tx.Caller, tx.Time)
	return &pb.ChangeClaimResponse{Index: tx.Index, Claim: describeClaim(tx, names, &next)}, nil
}

// changeUnits adjusts the pool units of the item at index to match its new amount. A larger amount takes
// the lowest free units, and a smaller one releases the item's highest units.
func (c *claim) changeUnits(tx *command.Tx, rsrc *resource, index int) error {
	it := &c.items[index]
	held := totalLength(it.units)
	if it.n > held {
		missing := it.n - held
		units, ok := takeLowest(tx, rsrc.nodeID, missing, unit{})
		if !ok || len(units)+len(it.units) > MaxRanges {
			l := poolLimit(tx, rsrc, missing)
			return l.refuse(tx)
		}
		it.units = mergeSpans(append(slices.Clone(it.units), units...))
		return nil
	}
	var kept []span
	for _, s := range it.units {
		left := it.n - totalLength(kept)
		if left == 0 {
			break
		}
		if s.length() > left {
			s.last = s.first.plus(left - 1)
		}
		kept = append(kept, s)
	}
	releaseUnits(tx, rsrc, subtractSpans(it.units, kept))
	it.units = kept
	return nil
}
