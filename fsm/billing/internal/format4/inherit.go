package format4

import (
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// inherit starts the breakdown of a bill that has none. What the bill had before format 4 becomes its
// first part, with the same amount, asset and payments. The bill's own fields are never changed again.
func (st *State) inherit() {
	st.Breakdown = Breakdown{Key: st.Bill.Key, WhyWrittenOff: st.WriteOffReason}
	start, end := st.month()
	old := *st.Bill
	if !old.HasPayer() && old.Next != 0 && st.Now > schema.ClosesAt(st.R, start) && old.Next > schema.ClosesAt(st.R, start) && st.hasRecordedLines() {
		old.AssignPayer(st.R, st.Versions, st.Now) // it was waiting for its first settlement
	}
	wasFree := !old.HasPayer() && old.Next == 0 && st.Now >= end && bill.Table.Ref(st.R, old.Key) != nil
	if !old.HasPayer() && !wasFree && !st.hasRecordedLines() {
		return
	}
	first := FundedPart{Used: schema.TimeRange{First: start, Last: min(st.Now, end-1)}, Coverages: make([]Coverage, 1)}
	for _, s := range st.Lines {
		if !s.Metric.IsContinuous() {
			first.add(s.ID(), s.Quantity)
			first.Used.First = min(first.Used.First, bill.UsageMonth(s.Key.Month, s.Key.Late))
		}
	}
	if old.HasPayer() {
		first.inheritPayments(st, &old)
	}
	st.Parts = []FundedPart{first}
	if (old.HasPayer() || wasFree) && len(st.continuousLines()) > 0 {
		st.Segments, st.Sealed = []Segment{{start, 0}}, st.inheritedUntil()
	}
}

func (st *State) hasRecordedLines() bool {
	return slices.ContainsFunc(st.Lines, func(s bill.LineUsage) bool { return !s.Metric.IsContinuous() })
}

// inheritedUntil returns the end of the first segment: now, unless the funds have changed since the
// bill was last settled, which is at most a day before its next settlement.
func (st *State) inheritedUntil() int64 {
	start, end := st.month()
	until := min(st.Now, end)
	if st.Next == 0 {
		return until
	}
	if changes := st.Timeline().ChangesIn(schema.TimeRange{First: max(start, st.Next-calendar.Day), Last: until - 1}); len(changes) > 0 {
		return changes[0]
	}
	return until
}

func (p *FundedPart) inheritPayments(st *State, old *bill.Bill) {
	p.Inherited = true
	p.Funds = funds.Snapshot{Project: st.ancestor(old.Of), Tariff: priceplan.Tariff{Asset: old.Payer.Asset}, Scale: old.Payer.Scale, Budget: old.Payer.MonthlyBudget}
	if st.keepsPayer(old) {
		p.Funds.Accounts = old.Payer.Accounts
	}
	old.NotePayments()
	for _, paid := range old.Payments {
		account, of, amount := paid.Parts()
		by := bill.PaidBy{Account: account}
		if of != "" {
			by.Of = st.ancestor(of)
		}
		p.Coverages[0].Cover(CoverageEntry{Kind: bill.Paid, PaidBy: by, Amount: amount.Big()})
	}
	p.Coverages[0].Cover(CoverageEntry{Kind: bill.WrittenOff, Amount: schema.OrZero(old.WrittenOff)})
	// The corrections of format 3 were paid on the bill that lists them.
	p.carried = schema.OrZero(old.Credit)
	for c := range bill.CorrectionsOf(st.R, old.Key) {
		if c.Key.Asset == "" {
			p.carried = schema.Add(p.carried, c.Amount)
		}
	}
	for c := range bill.CorrectionsBilledOn(st.R, old.Key) {
		if c.Key.Asset == "" {
			p.carried = schema.Sub(p.carried, c.Amount)
		}
	}
}

// keepsPayer reports whether the payer that an old bill names is responsible for all of its usage.
func (st *State) keepsPayer(old *bill.Bill) bool {
	isNamed := func(payer project.Payer) bool {
		// A removed resource is no longer in the list of any payer.
		return slices.Equal(payer.Accounts, old.Payer.Accounts) && (payer.PaysFor(st.ResourcePath) || !st.Exists(st.R))
	}
	if isNamed(project.PayerAtUpgrade(st.R, old.Of)) {
		return true
	}
	return slices.ContainsFunc(project.OwnPayers(st.R, old.Of), func(payer project.Payer) bool {
		return isNamed(payer) && st.outlastsInheritedUsage(&payer)
	})
}

// outlastsInheritedUsage reports whether a payer was still valid for the last usage of an old bill. One
// that was not is treated like later funds, which pay only for their period.
func (st *State) outlastsInheritedUsage(payer *project.Payer) bool {
	if payer.Until == 0 {
		return true
	}
	if payer.Until <= st.Next-calendar.Day { // it ended before the last settlement
		return false
	}
	if st.Next == 0 && schema.OrZero(st.WrittenOff).Sign() == 0 {
		return true // a paid bill may never get a breakdown, so every query would read the records
	}
	later, ok := st.recordsFrom(payer.Until, maxTraced)
	return ok && len(later) == 0
}

// ancestor returns the paying project of an old bill, which names it only by its path. A project that was
// created after the bill's own is a namesake.
func (st *State) ancestor(of path.Path) tree.Ref {
	ref := tree.RefTo(st.R, of)
	if ref.NodeID > st.Bill.Key.Project {
		ref.NodeID = 0
	}
	ref.Path = of
	return ref
}
