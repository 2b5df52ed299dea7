package format4

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
)

// dueByReassignment returns how much more a part has due than before the reassignment in progress, if any.
func (st *State) dueByReassignment(i int) *big.Int {
	switch {
	case st.DueBefore == nil:
		return new(big.Int)
	case i >= len(st.DueBefore): // the part is new
		return st.Dues(i).Sum()
	}
	return schema.AtLeastZero(schema.Sub(st.Dues(i).Sum(), st.DueBefore[i]))
}

// Reassign moves the usage of some parts to the funds that are now valid for it. The list has all
// records of the bill.
func (st *State) Reassign(list []bill.Record, selects func(*FundedPart) bool) {
	selected := make([]bool, len(st.Parts))
	for i := range st.Parts {
		selected[i] = selects(&st.Parts[i])
	}
	for i := range list {
		r := &list[i]
		if !r.JoinsPart(&st.Versions[r.Version-1]) || !selected[r.Part] {
			continue
		}
		funds, used := bill.FundsOfRecord(st.Timeline(), r)
		to := st.findPart(funds, used)
		if st.Parts[to].widen(used); to != r.Part {
			r.Part = to
			st.Moved = append(st.Moved, *r)
		}
	}
	st.recount(list)
	st.resegment(selected)
}

// CoveringFunds returns, for each part, the later funds that are valid for all of its usage.
func (st *State) CoveringFunds() [][]DatedAccounts {
	covering := make([][]DatedAccounts, len(st.Parts))
	for i := range st.Parts {
		covering[i] = fundsWhere(st.datedLaterFunds(i), func(funds DatedAccounts) bool { return st.coversPart(i, funds) })
	}
	return covering
}

// ReleaseOutgrownPayments gives back the payments of funds that covered a part before a reassignment,
// if usage from outside their period has joined it.
func (st *State) ReleaseOutgrownPayments(coveredBefore [][]DatedAccounts) {
	for i, before := range coveredBefore {
		outgrown := fundsWhere(before, func(funds DatedAccounts) bool { return !st.coversPart(i, funds) })
		for j := range st.Parts[i].Coverages {
			c := &st.Parts[i].Coverages[j]
			leaving := c.amounts()
			for k, e := range *c {
				hasPaid := func(funds DatedAccounts) bool { return funds.HasPaid(e) }
				if e.Kind != bill.Paid || !slices.ContainsFunc(outgrown, hasPaid) {
					leaving[k] = new(big.Int)
				}
			}
			st.GiveBack(i, c.remove(leaving))
		}
	}
}

// MoveWaivers shortens the coverages after a reassignment. What was credited or written off follows its
// usage, if that keeps its asset.
func (st *State) MoveWaivers() {
	st.price()
	earlier := len(st.Waivers)
	st.ShortenCoverages(movedUsage)
	for _, lost := range slices.Clone(st.Waivers[earlier:]) {
		rest := schema.Sub(nil, lost.Amount)
		for _, i := range slices.Backward(st.OldestFirst()) {
			if st.Parts[i].Funds.Asset == lost.Key.Asset {
				rest = schema.Sub(rest, st.CancelDue(i, lost.Key.Kind, rest, lost.Key.Reason))
			}
		}
	}
}

// chargeOnceFunded charges the usage that was counted before the project had any funds, if it has
// received some for that month while the month was open.
func (st *State) chargeOnceFunded() {
	start, end := st.month()
	if !st.HasUncharged() || st.Next == 0 || min(st.Now, st.Next) > schema.ClosesAt(st.R, start) {
		return
	}
	t := st.Timeline()
	if t.During(schema.TimeRange{First: start, Last: end - 1}).Asset == "" {
		return
	}
	isUncharged := func(p *FundedPart) bool { return !p.Funds.IsCharged() }
	for i := range st.Parts {
		if p := &st.Parts[i]; isUncharged(p) && len(t.ChangesIn(p.Used)) == 0 {
			p.SetFunds(t.During(p.Used).Snapshot())
		}
	}
	if !st.HasUncharged() {
		return
	}
	if list, ok := st.Records(maxTraced); ok {
		st.Reassign(list, isUncharged)
	}
	for i := range st.Parts { // they are empty now, unless their records could not be traced
		if p := &st.Parts[i]; isUncharged(p) {
			p.SetFunds(t.During(schema.TimeRange{First: p.Used.First, Last: max(p.Used.Last, start)}).Snapshot())
		}
	}
}
