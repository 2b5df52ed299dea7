package usage

import (
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// inherit starts the sheet of a bill that has none. What the bill had before format 4 becomes its
// first part, with the same amount, asset and payments. The bill's own fields are never changed again.
func (st *billState) inherit() {
	st.sheet = sheet{key: st.bill.key, whyWrittenOff: st.writeOffReason}
	start, end := st.month()
	old := *st.bill
	if !old.hasPayer() && old.next != 0 && st.now > schema.ClosesAt(st.r, start) && old.next > schema.ClosesAt(st.r, start) && st.hasRecordedLines() {
		old.assignPayer(st.r, st.all, st.now) // it was waiting for its first settlement
	}
	wasFree := !old.hasPayer() && old.next == 0 && st.now >= end && bills.Ref(st.r, old.key) != nil
	if !old.hasPayer() && !wasFree && !st.hasRecordedLines() {
		return
	}
	first := part{used: schema.TimeRange{First: start, Last: min(st.now, end-1)}, lanes: make([]lane, 1)}
	for _, s := range st.shares {
		if !s.metric.IsContinuous() {
			first.add(s.onBill(), s.n)
			first.used.First = min(first.used.First, usageMonth(s.key.month, s.key.late))
		}
	}
	if old.hasPayer() {
		first.inheritPayments(st, &old)
	}
	st.parts = []part{first}
	if (old.hasPayer() || wasFree) && len(st.continuousShares()) > 0 {
		st.segments, st.sealed = []segment{{start, 0}}, st.inheritedUntil()
	}
}

func (st *billState) hasRecordedLines() bool {
	return slices.ContainsFunc(st.shares, func(s share) bool { return !s.metric.IsContinuous() })
}

// inheritedUntil returns the end of the first segment: now, unless the funds have changed since the
// bill was last settled, which is at most a day before its next settlement.
func (st *billState) inheritedUntil() int64 {
	start, end := st.month()
	until := min(st.now, end)
	if st.next == 0 {
		return until
	}
	if changes := st.timeline().ChangesIn(schema.TimeRange{First: max(start, st.next-calendar.Day), Last: until - 1}); len(changes) > 0 {
		return changes[0]
	}
	return until
}

func (p *part) inheritPayments(st *billState, old *bill) {
	p.inherited = true
	p.funds = funds.Snapshot{Of: st.ancestor(old.of), Tariff: plan.Tariff{Asset: old.payer.Asset}, Scale: old.payer.Scale, Budget: old.payer.Most}
	if st.keepsPayer(old) {
		p.funds.Accounts = old.payer.Accounts
	}
	old.notePayments()
	for _, paid := range old.payments {
		by := paidBy{account: paid.account}
		if paid.of != "" {
			by.of = st.ancestor(paid.of)
		}
		p.lanes[0].cover(run{kind: paidRun, paidBy: by, amount: paid.amount.Big()})
	}
	p.lanes[0].cover(run{kind: writtenOffRun, amount: schema.OrZero(old.writtenOff)})
	// The corrections of format 3 were paid on the bill that lists them.
	p.carried = schema.OrZero(old.credit)
	for c := range correctionsOf(st.r, old.key) {
		if c.key.Asset == "" {
			p.carried = schema.Add(p.carried, c.amount)
		}
	}
	for c := range correctionsByBill.Scan(st.r, old.key, nil, false) {
		if c.key.Asset == "" {
			p.carried = schema.Sub(p.carried, c.amount)
		}
	}
}

// keepsPayer reports whether the payer that an old bill names is responsible for all of its usage.
func (st *billState) keepsPayer(old *bill) bool {
	isNamed := func(payer project.Payer) bool {
		// A removed resource is no longer in the list of any payer.
		return slices.Equal(payer.Accounts, old.payer.Accounts) && (payer.PaysFor(st.ResourcePath) || !st.exists(st.r))
	}
	if isNamed(project.PayerAtUpgrade(st.r, old.of)) {
		return true
	}
	return slices.ContainsFunc(project.OwnPayers(st.r, old.of), func(payer project.Payer) bool {
		return isNamed(payer) && st.outlastsInheritedUsage(&payer)
	})
}

// outlastsInheritedUsage reports whether a payer was still valid for the last usage of an old bill. One
// that was not is treated like later funds, which pay only for their period.
func (st *billState) outlastsInheritedUsage(payer *project.Payer) bool {
	if payer.Until == 0 {
		return true
	}
	if payer.Until <= st.next-calendar.Day { // it ended before the last settlement
		return false
	}
	if st.next == 0 && schema.OrZero(st.writtenOff).Sign() == 0 {
		return true // a paid bill may never get a sheet, so every query would read the records
	}
	later, ok := st.recordsFrom(payer.Until, maxTraced)
	return ok && len(later) == 0
}

// ancestor returns the paying project of an old bill, which names it only by its path. A project that was
// created after the bill's own is a namesake.
func (st *billState) ancestor(of path.Path) tree.Ref {
	ref := tree.RefTo(st.r, of)
	if ref.Born > st.bill.key.Project {
		ref.Born = 0
	}
	ref.Path = of
	return ref
}
