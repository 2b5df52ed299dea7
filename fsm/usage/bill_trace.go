package usage

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/kv"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// Funds that were added later may be valid for only some of a part's usage. Their payments are then
// not in the order of the usage, so this file works out which usage each run of a lane has covered.

// datedAccounts are those of an allocation or a payer, with their period. An end of 0 is open.
type datedAccounts struct {
	// of is the project of a payer.
	of         tree.Ref
	accounts   []project.Paying
	start, end int64
}

func (funds *datedAccounts) fields(f kv.Fields) kv.Fields {
	return kv.List(f.With(funds.of.Fields), &funds.accounts, project.MaxPaying, (*project.Paying).Fields).Int(&funds.start, &funds.end)
}

func (funds datedAccounts) equal(other datedAccounts) bool {
	return funds.of == other.of && slices.Equal(funds.accounts, other.accounts) && funds.start == other.start && funds.end == other.end
}

func (funds datedAccounts) sharesAccountWith(other datedAccounts) bool {
	return slices.ContainsFunc(funds.accounts, func(a project.Paying) bool { return slices.Contains(other.accounts, a) })
}

func datedAllocation(a *funds.Allocation) datedAccounts {
	return datedAccounts{accounts: []project.Paying{a.Account}, start: a.Start, end: a.End}
}

// coversPart reports whether the funds are valid for all usage of a part. Those that are valid when a
// month begins may also pay for the late usage on its bills.
func (st *billState) coversPart(i int, funds datedAccounts) bool {
	used := st.parts[i].used
	return funds.start <= max(used.First, st.bill.key.Month) && (funds.end == 0 || used.Last < funds.end)
}

// partialFunds returns the later funds that are valid for only some of a part's usage.
func (st *billState) partialFunds(i int) []datedAccounts {
	return fundsWhere(st.datedLaterFunds(i), func(funds datedAccounts) bool { return !st.coversPart(i, funds) })
}

// datedLaterFunds returns the funds that may pay a part or have paid it, and are not its own.
func (st *billState) datedLaterFunds(i int) (all []datedAccounts) {
	own := &st.parts[i].funds
	of, allocations, payers := st.laterFunds(i)
	for _, a := range allocations {
		if !slices.Contains(own.Allocations, a.ID) {
			all = append(all, datedAllocation(&a))
		}
	}
	for _, payer := range payers {
		if !own.HasPayer(of, &payer) {
			all = append(all, datedAccounts{of, payer.Accounts, payer.From, payer.Until})
		}
	}
	return append(all, st.parts[i].paidLater...)
}

// stretch is consecutive usage of a part for which the same partial funds are valid.
type stretch struct {
	// used is the time of its first usage.
	used schema.TimeRange
	// leaves marks the usage that a trace asks about, such as what is voided or reassigned.
	leaves bool
	cost   *big.Int
	// laneCosts divides the cost among the lanes of the part.
	laneCosts schema.Amounts
}

func (s *stretch) isWithin(funds datedAccounts) bool { return s.used.Overlaps(funds.start, funds.end) }

// stretches divides the usage of a part: its records in the order of the list, and then its segments.
func (st *billState) stretches(i int, partial []datedAccounts, list []record) (all []stretch) {
	var counted part
	before := new(big.Int)
	closeLast := func() {
		if len(all) > 0 {
			cost := st.costOf(&counted, st.parts[i].funds.Tariff)
			all[len(all)-1].cost, before = schema.AtLeastZero(schema.Sub(cost, before)), cost
		}
	}
	add := func(next stretch, line lineOnBill, n *big.Int) {
		last := len(all) - 1
		differs := func(funds datedAccounts) bool { return all[last].isWithin(funds) != next.isWithin(funds) }
		if last < 0 || all[last].leaves != next.leaves || slices.ContainsFunc(partial, differs) {
			closeLast()
			all = append(all, next)
		}
		counted.add(line, n)
	}
	st.eachIncrease(list, func(r *record, line lineOnBill, n *big.Int) {
		if r.part == uint32(i) {
			_, m := st.all.Revision(line.metric, line.revision)
			add(stretch{used: schema.TimeRange{First: r.start, Last: max(r.key.end, st.bill.key.Month)}, leaves: r.void.when != 0 && m.Function == plan.Sum}, line, n)
		}
	})
	for j, one := range st.segments {
		if one.part != uint32(i) {
			continue
		}
		times := st.cutSegment(j, partial)
		for k, until := range times[1:] {
			for _, s := range st.continuousShares() {
				add(stretch{used: schema.TimeRange{First: times[k], Last: until - 1}}, s.onBill(), schema.Sub(st.accruedUntil(s, until), st.accruedUntil(s, times[k])))
			}
		}
	}
	closeLast()
	divideAmongLanes(all, schema.WeightsOf(st.parts[i].funds.Shares))
	return all
}

// divideAmongLanes sets the laneCosts of stretches. It rounds their running total and not each one,
// so that they add up to the costs of the lanes.
func divideAmongLanes(all []stretch, weights schema.Amounts) {
	total := new(big.Int)
	for _, s := range all {
		total = schema.Add(total, s.cost)
	}
	rest := weights.Apportion(total)
	for k := range slices.Backward(all) {
		total = schema.Sub(total, all[k].cost)
		for j, earlier := range weights.Apportion(total) {
			earlier = schema.Min(earlier, rest[j]) // a smaller total can round one share up
			all[k].laneCosts = append(all[k].laneCosts, schema.Sub(rest[j], earlier))
			rest[j] = earlier
		}
	}
}

// cutSegment returns the start of a segment, the times in it at which some funds begin or end, and its end.
func (st *billState) cutSegment(j int, partial []datedAccounts) []int64 {
	from, until := st.segmentRange(j)
	times := []int64{from, max(from, until)}
	for _, funds := range partial {
		for _, at := range []int64{funds.start, cmp.Or(funds.end, schema.MaxTime)} {
			if from < at && at < until {
				times = append(times, at)
			}
		}
	}
	slices.Sort(times)
	return slices.Compact(times)
}

// trace matches the runs of a lane with the stretches of its part. A run of partial funds covers the
// first usage of their period, and any other run the first usage. A credit that refunded partial funds
// comes first, and other credits last, because they outlive their usage.
//
// It returns how much of each run is for usage that leaves, and how much of each stretch is due.
func (p *part) trace(j int, stretches []stretch, partial []datedAccounts) (leaving, due schema.Amounts) {
	for _, s := range stretches {
		due = append(due, s.laneCosts[j])
	}
	var refunded, others, credits []int
	for i, r := range p.lanes[j] {
		switch {
		case r.kind != creditedRun:
			others = append(others, i)
		case r.paidBy != paidBy{}:
			refunded = append(refunded, i)
		default:
			credits = append(credits, i)
		}
	}
	leaving = make(schema.Amounts, len(p.lanes[j]))
	inGaps := make(schema.Amounts, len(stretches))
	for _, i := range slices.Concat(refunded, others, credits) {
		r := p.lanes[j][i]
		rest, forLeaving := r.amount, new(big.Int)
		cover := func(k int) {
			if rest.Sign() == 0 || due[k].Sign() == 0 {
				return
			}
			amount := schema.Min(rest, due[k])
			rest, due[k] = schema.Sub(rest, amount), schema.Sub(due[k], amount)
			if r.kind == gapRun {
				inGaps[k] = schema.Add(inGaps[k], amount)
			}
			if stretches[k].leaves {
				forLeaving = schema.Add(forLeaving, amount)
			}
		}
		payers := fundsWhere(partial, func(funds datedAccounts) bool { return funds.hasPaid(r) })
		for k := range stretches {
			if slices.ContainsFunc(payers, stretches[k].isWithin) {
				cover(k)
			}
		}
		for k := range stretches {
			cover(k)
		}
		leaving[i] = forLeaving
	}
	for k, amount := range inGaps {
		if amount != nil {
			due[k] = schema.Add(due[k], amount)
		}
	}
	return leaving, due
}

func (funds datedAccounts) hasPaid(r run) bool {
	return r.of == funds.of && slices.Contains(funds.accounts, r.account)
}

// tracedPart tells later funds how much of a part they may pay. It reads the bill's records once and
// only if it has to, however many funds ask.
type tracedPart struct {
	st *billState
	i  int

	isRead, hasRecords bool
	partial            []datedAccounts
	stretches          []stretch
	// dues has what is due of each stretch, for each lane. It is nil until it is needed.
	dues []schema.Amounts
}

// tracePart returns a tracedPart that stays valid while the bill changes only by payments. Call
// forgetDues after each.
func (st *billState) tracePart(i int) *tracedPart { return &tracedPart{st: st, i: i} }

func (t *tracedPart) read() {
	if t.isRead {
		return
	}
	var list []record
	list, t.hasRecords = t.st.records(maxTraced)
	t.partial = t.st.partialFunds(t.i)
	t.stretches = t.st.stretches(t.i, t.partial, list)
	t.isRead = true
}

func (t *tracedPart) forgetDues() { t.dues = nil }

func (t *tracedPart) traceDues() {
	if t.dues != nil {
		return
	}
	p := &t.st.parts[t.i]
	t.dues = make([]schema.Amounts, len(p.lanes))
	for j := range p.lanes {
		_, t.dues[j] = p.trace(j, t.stretches, t.partial)
	}
}

// mayStillPay returns how much more of the part some later funds may pay: what is due of the usage in
// their period. Records that cannot be traced count as outside it. Those from before format 4 count as
// inside, as they did then, except for a payer that had ended.
func (t *tracedPart) mayStillPay(funds datedAccounts) *big.Int {
	p, wholeCost := &t.st.parts[t.i], t.st.costs[t.i]
	if t.st.coversPart(t.i, funds) {
		return wholeCost
	}
	t.read()
	isEndedPayer := funds.of.Born != 0 && funds.end != 0 && funds.end <= p.used.Last
	if !t.hasRecords && p.inherited && !isEndedPayer {
		return wholeCost
	}
	t.traceDues()
	sameAccounts := fundsWhere(t.partial, funds.sharesAccountWith)
	due, unpaidByThem := new(big.Int), new(big.Int)
	for _, s := range t.stretches {
		if slices.ContainsFunc(sameAccounts, s.isWithin) {
			unpaidByThem = schema.Add(unpaidByThem, s.cost)
		}
	}
	isInPeriod := func(s *stretch) bool { return s.isWithin(funds) }
	for j, ofLane := range t.st.dues(t.i) {
		due = schema.Add(due, schema.Min(t.sumWhere(t.dues[j], isInPeriod), ofLane))
	}
	for _, l := range p.lanes {
		for _, r := range l {
			if funds.hasPaid(r) {
				unpaidByThem = schema.Sub(unpaidByThem, r.amount)
			}
		}
	}
	// A payment may have been divided among the lanes by all their debts, so due alone could stay too large.
	return schema.AtLeastZero(schema.Min(due, unpaidByThem))
}

// sumWhere adds up the amounts of some stretches.
func (t *tracedPart) sumWhere(byStretch schema.Amounts, include func(*stretch) bool) *big.Int {
	sum := new(big.Int)
	for k := range t.stretches {
		if include(&t.stretches[k]) {
			sum.Add(sum, byStretch[k])
		}
	}
	return sum
}

// tracePeriodOf reports whether partial funds make a payment. If so, it returns the part with the
// stretches of their period marked as leaving. Consecutive payments share one reading of the records.
func (st *billState) tracePeriodOf(payment run, i int) (traced *tracedPart, isPartial bool) {
	partial := st.partialFunds(i)
	paying := fundsWhere(partial, func(funds datedAccounts) bool { return funds.hasPaid(payment) })
	if len(paying) == 0 {
		return nil, false
	}
	traced = st.lastTraced
	if traced == nil || traced.i != i || !slices.EqualFunc(traced.partial, partial, datedAccounts.equal) {
		traced = st.tracePart(i)
		traced.read()
		st.lastTraced = traced
	}
	for k := range traced.stretches {
		s := &traced.stretches[k]
		s.leaves = slices.ContainsFunc(paying, s.isWithin)
	}
	return traced, true
}

// duesFor returns what each lane of a part has due of the usage that a run is for. For a payment of
// partial funds, that is the usage of their period, and as much other usage as the payment exceeds that by.
func (st *billState) duesFor(next run, i int) schema.Amounts {
	dues := st.dues(i)
	if len(dues) == 1 || next.amount.Sign() == 0 {
		return dues
	}
	traced, isPartial := st.tracePeriodOf(next, i)
	if !isPartial {
		return dues
	}
	inPeriod := make(schema.Amounts, len(dues))
	outside := make(schema.Amounts, len(dues))
	for j := range dues {
		_, byStretch := st.parts[i].trace(j, traced.stretches, traced.partial)
		sum := traced.sumWhere(byStretch, func(s *stretch) bool { return s.leaves })
		inPeriod[j] = schema.Min(sum, dues[j])
		outside[j] = schema.Sub(dues[j], inPeriod[j])
	}
	excess := schema.AtLeastZero(schema.Sub(next.amount, inPeriod.Sum()))
	for j, share := range outside.Apportion(excess) {
		inPeriod[j] = schema.Add(inPeriod[j], share)
	}
	return inPeriod
}

func fundsWhere(all []datedAccounts, keep func(datedAccounts) bool) (kept []datedAccounts) {
	for _, funds := range all {
		if keep(funds) {
			kept = append(kept, funds)
		}
	}
	return kept
}

// removeTracedPayments is removePaymentsFor if partial funds have paid. It returns false if none have.
func (st *billState) removeTracedPayments(i int, list []record) bool {
	p, partial := &st.parts[i], st.partialFunds(i)
	runs := slices.Concat(p.lanes...)
	if !slices.ContainsFunc(partial, func(funds datedAccounts) bool { return slices.ContainsFunc(runs, funds.hasPaid) }) {
		return false
	}
	stretches := st.stretches(i, partial, list)
	for j := range p.lanes {
		voided, _ := p.trace(j, stretches, partial)
		st.giveBack(i, p.lanes[j].remove(p.lanes[j].withoutCredits(voided)))
	}
	return true
}

// releasePartialPayments gives back what partial funds have paid for usage of their periods. A
// reassignment moves that usage to another part, and the payments must not stay behind for other usage.
func (st *billState) releasePartialPayments(list []record) {
	for i := range st.parts {
		p, partial := &st.parts[i], st.partialFunds(i)
		if len(partial) == 0 {
			continue
		}
		stretches := st.stretches(i, partial, list)
		for k := range stretches {
			stretches[k].leaves = slices.ContainsFunc(partial, stretches[k].isWithin)
		}
		for j := range p.lanes {
			leaving, _ := p.trace(j, stretches, partial)
			for k, r := range p.lanes[j] {
				if r.kind == writtenOffRun || r.kind == creditedRun { // see moveReliefs
					leaving[k] = new(big.Int)
				}
			}
			st.giveBack(i, p.lanes[j].remove(leaving))
		}
	}
}
