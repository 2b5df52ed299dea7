package award

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"time"

	pb "acquired/proto/acquired/v1"
)

// A balance is the other system's side of a comparison, for the awards that can pay for the same job.
type balance struct {
	asset string
	// resources is empty for all.
	resources []string
	// start is the earliest start of the awards, or 0 for the current month.
	start           int64
	left, overdraft *big.Rat
	// rounding is the largest possible error in left.
	rounding *big.Rat
	// allocations are the awards' matches in this cluster.
	allocations []*pb.ProjectAllocation
	// unchanged is their total grant if the import neither subtracts nor returns any usage.
	unchanged *big.Rat
}

func (s balance) covers(c charge) bool {
	return cmp.Or(c.asset, s.asset) == s.asset && ShareResource(s.resources, []string{c.resource})
}

// A total is the amount that a balance's allocations must be granted together.
type total struct {
	granted *big.Rat
	// charged is the amount that they have paid, plus the amount due.
	charged *big.Rat
	// isCurrent is set if they already have that total.
	isCurrent bool
	// explanation is added to the detail of a change.
	explanation string
}

// totalFor computes the total grant for a balance, for both importers.
//
// At the time of the export, the allocations' remainder minus the amount due must equal the other system's
// remainder. So the total is that remainder, plus the charges here that the other system has also counted. If
// those are known only within bounds, totalFor picks the amount within them that changes the least.
func (b *Books) totalFor(s balance) total {
	due := b.dueFrom(s)
	charged, current := due, new(big.Rat)
	for _, a := range s.allocations {
		charged = add(charged, amountOf(a.Used))
		current = add(current, fundsOf(a))
	}
	later, rounding, isKnown := b.usedSinceExport(s)
	grantFor := func(included *big.Rat) *big.Rat {
		overdraft := minAmount(s.overdraft, atLeastZero(included)) // only as far as it was charged here
		return sub(add(s.left, included), overdraft)
	}
	least, most := s.left, grantFor(charged)
	if isKnown {
		least = grantFor(sub(charged, later))
		most = grantFor(sub(charged, atLeastZero(sub(later, b.paidByOthers(s)))))
	}
	t := total{granted: minAmount(maxAmount(s.unchanged, least), most), charged: charged}
	if isWithin(t.granted, current, add(rounding, s.rounding)) {
		t.granted, t.isCurrent = current, true
	}
	staysFree := len(s.allocations)+len(b.debts) == 0 && t.granted.Sign() == 0
	if unexplained := sub(most, t.granted); !isKnown && !staysFree && unexplained.Cmp(s.rounding) > 0 {
		b.warnOfDifference(unexplained, s.asset)
	}
	if due.Sign() > 0 {
		t.explanation = fmt.Sprintf("; the project has yet to pay %s %s", Format(due), s.asset)
	}
	if isKnown && charged.Sign() > 0 {
		t.explanation += fmt.Sprintf("; it has used %s %s since %s", Format(later), s.asset, b.AsOf.UTC().Format(time.RFC3339))
	}
	return t
}

// fundsOf returns an allocation's remaining, used and reserved funds together, or 0 for nil.
func fundsOf(a *pb.ProjectAllocation) *big.Rat {
	return add(amountOf(a.GetLeft()), add(amountOf(a.GetUsed()), amountOf(a.GetReserved())))
}

// dueFrom returns the unpaid charges that a balance's allocations will pay. It omits the months before they
// start.
func (b *Books) dueFrom(s balance) *big.Rat {
	start := cmp.Or(s.start, time.Now().UnixNano())
	for _, a := range s.allocations {
		start = min(start, a.StartUnixNanos)
	}
	due := b.expectedCost(s, start)
	for _, debt := range slices.Concat(b.debts, b.free) {
		if s.covers(debt) && start < debt.monthEnd {
			due.Add(due, debt.amount)
		}
	}
	return due
}

// usedSinceExport returns the cost of the usage since the export, if it is known. rounding is the most by
// which that can differ from the amount charged, because each bill is rounded once.
func (b *Books) usedSinceExport(s balance) (cost, rounding *big.Rat, isKnown bool) {
	cost, rounding = new(big.Rat), new(big.Rat)
	for _, c := range b.later {
		if !s.covers(c) {
			continue
		}
		if c.amount == nil {
			return nil, new(big.Rat), false
		}
		cost.Add(cost, amountOf(c.amount.FloatString(c.decimals)))
		rounding.Add(rounding, amountOf(fmt.Sprintf("2e-%d", c.decimals)))
	}
	return cost, rounding, !b.AsOf.IsZero()
}

// paidByOthers returns the most that allocations outside this import can have paid since the export.
func (b *Books) paidByOthers(s balance) *big.Rat {
	paid := new(big.Rat)
	for _, a := range b.Allocations {
		isCompared := slices.ContainsFunc(s.allocations, func(other *pb.ProjectAllocation) bool { return other.Id == a.Id })
		isLeftAlone := !isCompared && (isByHand(a) || a.State == "ended")
		if isLeftAlone && a.EndUnixNanos > b.AsOf.UnixNano() && a.Asset == s.asset && ShareResource(a.Resources, s.resources) {
			paid.Add(paid, amountOf(a.Used))
		}
	}
	return paid
}

func (b *Books) warnOfDifference(amount *big.Rat, asset string) {
	reason := "the cost of its usage since the export is unknown"
	if b.AsOf.IsZero() {
		reason = "it may have used that since the export; to find out, give its rows one time in the column exported"
	}
	b.Warnings = append(b.Warnings, fmt.Sprintf("%s keeps %s %s less than the imported figure: %s", b.Project, Format(amount), asset, reason))
}

// warnOfDoubtfulChange warns of changes that follow from totalFor, but that the operator may not intend.
func (b *Books) warnOfDoubtfulChange(s balance, sum total) {
	if sum.isCurrent {
		return
	}
	if returned := minAmount(sub(sum.granted, s.unchanged), sum.charged); returned.Sign() > 0 && len(s.allocations) > 0 {
		const warning = "%s gets back %s %s of usage that the file lacks: if the portal has yet to count it, update the portal and export again"
		b.Warnings = append(b.Warnings, fmt.Sprintf(warning, b.Project, Format(returned), s.asset))
	}
	if twice := minAmount(sub(s.unchanged, sum.granted), b.paidByOthers(s)); twice.Sign() > 0 {
		const warning = "%s may pay %s %s twice: the import subtracts usage that its other allocations may have paid for"
		b.Warnings = append(b.Warnings, fmt.Sprintf(warning, b.Project, Format(twice), s.asset))
	}
}
