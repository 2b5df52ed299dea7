package format4

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// Funds that were added later may be valid for only some of a part's usage. Their payments are then
// not in the order of the usage, so this file works out which usage each entry of a coverage has covered.

// DatedAccounts are those of an allocation or a payer, with their period. An end of 0 is open.
type DatedAccounts struct {
	// of is the project of a payer.
	of         tree.Ref
	accounts   []project.Paying
	start, end int64
}

func (funds *DatedAccounts) fields(f kv.Fields) kv.Fields {
	return kv.List(f.With(funds.of.Fields), &funds.accounts, project.MaxPaying, (*project.Paying).Fields).Int(&funds.start, &funds.end)
}

func (funds DatedAccounts) equal(other DatedAccounts) bool {
	return funds.of == other.of && slices.Equal(funds.accounts, other.accounts) && funds.start == other.start && funds.end == other.end
}

func (funds DatedAccounts) sharesAccountWith(other DatedAccounts) bool {
	return slices.ContainsFunc(funds.accounts, func(a project.Paying) bool { return slices.Contains(other.accounts, a) })
}

func datedAllocation(a *funds.Allocation) DatedAccounts {
	return DatedAccounts{accounts: []project.Paying{a.Account}, start: a.Start, end: a.End}
}

// coversPart reports whether the funds are valid for all usage of a part. Those that are valid when a
// month begins may also pay for the late usage on its bills.
func (st *State) coversPart(i int, funds DatedAccounts) bool {
	used := st.Parts[i].Used
	return funds.start <= max(used.First, st.Bill.Key.Month) && (funds.end == 0 || used.Last < funds.end)
}

// PartialFunds returns the later funds that are valid for only some of a part's usage.
func (st *State) PartialFunds(i int) []DatedAccounts {
	return fundsWhere(st.datedLaterFunds(i), func(funds DatedAccounts) bool { return !st.coversPart(i, funds) })
}

// datedLaterFunds returns the funds that may pay a part or have paid it, and are not its own.
func (st *State) datedLaterFunds(i int) (all []DatedAccounts) {
	own := &st.Parts[i].Funds
	of, allocations, payers := st.laterFunds(i)
	for _, a := range allocations {
		if !slices.Contains(own.Allocations, a.ID) {
			all = append(all, datedAllocation(&a))
		}
	}
	for _, payer := range payers {
		if !own.HasPayer(of, &payer) {
			all = append(all, DatedAccounts{of, payer.Accounts, payer.From, payer.Until})
		}
	}
	return append(all, st.Parts[i].paidLater...)
}

// usageSpan is consecutive usage of a part for which the same partial funds are valid.
type usageSpan struct {
	// used is the time of its first usage.
	used schema.TimeRange
	// leaves marks the usage that a trace asks about, such as what is voided or reassigned.
	leaves bool
	cost   *big.Int
	// coverageCosts divides the cost among the coverages of the part.
	coverageCosts schema.Amounts
}

func (s *usageSpan) isWithin(funds DatedAccounts) bool {
	return s.used.Overlaps(funds.start, funds.end)
}

// usageSpans divides the usage of a part: its records in the order of the list, and then its segments.
func (st *State) usageSpans(i int, partial []DatedAccounts, list []bill.Record) (all []usageSpan) {
	var counted FundedPart
	before := new(big.Int)
	closeLast := func() {
		if len(all) > 0 {
			cost := st.costOf(&counted, st.Parts[i].Funds.Tariff)
			all[len(all)-1].cost, before = schema.AtLeastZero(schema.Sub(cost, before)), cost
		}
	}
	add := func(next usageSpan, line bill.LineID, n *big.Int) {
		last := len(all) - 1
		differs := func(funds DatedAccounts) bool { return all[last].isWithin(funds) != next.isWithin(funds) }
		if last < 0 || all[last].leaves != next.leaves || slices.ContainsFunc(partial, differs) {
			closeLast()
			all = append(all, next)
		}
		counted.add(line, n)
	}
	st.eachIncrease(list, func(r *bill.Record, line bill.LineID, n *big.Int) {
		if r.Part == uint32(i) {
			_, m := st.Versions.Revision(line.Metric, line.Revision)
			add(usageSpan{
				used:   schema.TimeRange{First: r.Start, Last: max(r.Key.End, st.Bill.Key.Month)},
				leaves: r.Void.When != 0 && m.Function == priceplan.Sum,
			}, line, n)
		}
	})
	for j, one := range st.Segments {
		if one.Part != uint32(i) {
			continue
		}
		times := st.cutSegment(j, partial)
		for k, until := range times[1:] {
			for _, s := range st.continuousLines() {
				add(usageSpan{used: schema.TimeRange{First: times[k], Last: until - 1}}, s.ID(), schema.Sub(st.accruedUntil(s, until), st.accruedUntil(s, times[k])))
			}
		}
	}
	closeLast()
	divideAmongCoverages(all, schema.WeightsOf(st.Parts[i].Funds.Shares))
	return all
}

// divideAmongCoverages sets the coverageCosts of spans. It rounds their running total and not each one,
// so that they add up to the costs of the coverages.
func divideAmongCoverages(all []usageSpan, weights schema.Amounts) {
	total := new(big.Int)
	for _, s := range all {
		total = schema.Add(total, s.cost)
	}
	rest := weights.Apportion(total)
	for k := range slices.Backward(all) {
		total = schema.Sub(total, all[k].cost)
		for j, earlier := range weights.Apportion(total) {
			earlier = schema.Min(earlier, rest[j]) // a smaller total can round one share up
			all[k].coverageCosts = append(all[k].coverageCosts, schema.Sub(rest[j], earlier))
			rest[j] = earlier
		}
	}
}

// cutSegment returns the start of a segment, the times in it at which some funds begin or end, and its end.
func (st *State) cutSegment(j int, partial []DatedAccounts) []int64 {
	from, until := st.SegmentRange(j)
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

// trace matches the entries of a coverage with the spans of its part. An entry of partial funds covers the
// first usage of their period, and any other entry the first usage. A credit that refunded partial funds
// comes first, and other credits last, because they outlive their usage.
//
// It returns how much of each entry is for usage that leaves, and how much of each span is due.
func (p *FundedPart) trace(j int, spans []usageSpan, partial []DatedAccounts) (leaving, due schema.Amounts) {
	for _, s := range spans {
		due = append(due, s.coverageCosts[j])
	}
	var refunded, others, credits []int
	for i, e := range p.Coverages[j] {
		switch {
		case e.Kind != bill.Credited:
			others = append(others, i)
		case e.PaidBy != bill.PaidBy{}:
			refunded = append(refunded, i)
		default:
			credits = append(credits, i)
		}
	}
	leaving = make(schema.Amounts, len(p.Coverages[j]))
	inGaps := make(schema.Amounts, len(spans))
	for _, i := range slices.Concat(refunded, others, credits) {
		e := p.Coverages[j][i]
		rest, forLeaving := e.Amount, new(big.Int)
		cover := func(k int) {
			if rest.Sign() == 0 || due[k].Sign() == 0 {
				return
			}
			amount := schema.Min(rest, due[k])
			rest, due[k] = schema.Sub(rest, amount), schema.Sub(due[k], amount)
			if e.Kind == gapKind {
				inGaps[k] = schema.Add(inGaps[k], amount)
			}
			if spans[k].leaves {
				forLeaving = schema.Add(forLeaving, amount)
			}
		}
		payers := fundsWhere(partial, func(funds DatedAccounts) bool { return funds.HasPaid(e) })
		for k := range spans {
			if slices.ContainsFunc(payers, spans[k].isWithin) {
				cover(k)
			}
		}
		for k := range spans {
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

// HasPaid reports whether an entry comes from one of the accounts.
func (funds DatedAccounts) HasPaid(e CoverageEntry) bool {
	return e.Of == funds.of && slices.Contains(funds.accounts, e.Account)
}

// TracedPart tells later funds how much of a part they may pay. It reads the bill's records once and
// only if it has to, however many funds ask.
type TracedPart struct {
	st *State
	i  int

	isRead, hasRecords bool
	partial            []DatedAccounts
	spans              []usageSpan
	// dues has what is due of each span, for each coverage. It is nil until it is needed.
	dues []schema.Amounts
}

// tracePart returns a TracedPart that stays valid while the bill changes only by payments. Call
// forgetDues after each.
func (st *State) tracePart(i int) *TracedPart { return &TracedPart{st: st, i: i} }

func (t *TracedPart) read() {
	if t.isRead {
		return
	}
	var list []bill.Record
	list, t.hasRecords = t.st.Records(maxTraced)
	t.partial = t.st.PartialFunds(t.i)
	t.spans = t.st.usageSpans(t.i, t.partial, list)
	t.isRead = true
}

func (t *TracedPart) forgetDues() { t.dues = nil }

func (t *TracedPart) traceDues() {
	if t.dues != nil {
		return
	}
	p := &t.st.Parts[t.i]
	t.dues = make([]schema.Amounts, len(p.Coverages))
	for j := range p.Coverages {
		_, t.dues[j] = p.trace(j, t.spans, t.partial)
	}
}

// mayStillPay returns how much more of the part some later funds may pay: what is due of the usage in
// their period. Records that cannot be traced count as outside it. Those from before format 4 count as
// inside, as they did then, except for a payer that had ended.
func (t *TracedPart) mayStillPay(funds DatedAccounts) *big.Int {
	p, wholeCost := &t.st.Parts[t.i], t.st.Costs[t.i]
	if t.st.coversPart(t.i, funds) {
		return wholeCost
	}
	t.read()
	isEndedPayer := funds.of.NodeID != 0 && funds.end != 0 && funds.end <= p.Used.Last
	if !t.hasRecords && p.Inherited && !isEndedPayer {
		return wholeCost
	}
	t.traceDues()
	sameAccounts := fundsWhere(t.partial, funds.sharesAccountWith)
	due, unpaidByThem := new(big.Int), new(big.Int)
	for _, s := range t.spans {
		if slices.ContainsFunc(sameAccounts, s.isWithin) {
			unpaidByThem = schema.Add(unpaidByThem, s.cost)
		}
	}
	isInPeriod := func(s *usageSpan) bool { return s.isWithin(funds) }
	for j, ofCoverage := range t.st.Dues(t.i) {
		due = schema.Add(due, schema.Min(t.sumWhere(t.dues[j], isInPeriod), ofCoverage))
	}
	for _, c := range p.Coverages {
		for _, e := range c {
			if funds.HasPaid(e) {
				unpaidByThem = schema.Sub(unpaidByThem, e.Amount)
			}
		}
	}
	// A payment may have been divided among the coverages by all their debts, so due alone could stay too large.
	return schema.AtLeastZero(schema.Min(due, unpaidByThem))
}

// sumWhere adds up the amounts of some spans.
func (t *TracedPart) sumWhere(byStretch schema.Amounts, include func(*usageSpan) bool) *big.Int {
	sum := new(big.Int)
	for k := range t.spans {
		if include(&t.spans[k]) {
			sum.Add(sum, byStretch[k])
		}
	}
	return sum
}

// tracePeriodOf reports whether partial funds make a payment. If so, it returns the part with the
// spans of their period marked as leaving. Consecutive payments share one reading of the records.
func (st *State) tracePeriodOf(payment CoverageEntry, i int) (traced *TracedPart, isPartial bool) {
	partial := st.PartialFunds(i)
	paying := fundsWhere(partial, func(funds DatedAccounts) bool { return funds.HasPaid(payment) })
	if len(paying) == 0 {
		return nil, false
	}
	traced = st.LastTraced
	if traced == nil || traced.i != i || !slices.EqualFunc(traced.partial, partial, DatedAccounts.equal) {
		traced = st.tracePart(i)
		traced.read()
		st.LastTraced = traced
	}
	for k := range traced.spans {
		s := &traced.spans[k]
		s.leaves = slices.ContainsFunc(paying, s.isWithin)
	}
	return traced, true
}

// duesFor returns what each coverage of a part has due of the usage that an entry is for. For a payment of
// partial funds, that is the usage of their period, and as much other usage as the payment exceeds that by.
func (st *State) duesFor(next CoverageEntry, i int) schema.Amounts {
	dues := st.Dues(i)
	if len(dues) == 1 || next.Amount.Sign() == 0 {
		return dues
	}
	traced, isPartial := st.tracePeriodOf(next, i)
	if !isPartial {
		return dues
	}
	inPeriod := make(schema.Amounts, len(dues))
	outside := make(schema.Amounts, len(dues))
	for j := range dues {
		_, byStretch := st.Parts[i].trace(j, traced.spans, traced.partial)
		sum := traced.sumWhere(byStretch, func(s *usageSpan) bool { return s.leaves })
		inPeriod[j] = schema.Min(sum, dues[j])
		outside[j] = schema.Sub(dues[j], inPeriod[j])
	}
	excess := schema.AtLeastZero(schema.Sub(next.Amount, inPeriod.Sum()))
	for j, share := range outside.Apportion(excess) {
		inPeriod[j] = schema.Add(inPeriod[j], share)
	}
	return inPeriod
}

func fundsWhere(all []DatedAccounts, keep func(DatedAccounts) bool) (kept []DatedAccounts) {
	for _, funds := range all {
		if keep(funds) {
			kept = append(kept, funds)
		}
	}
	return kept
}

// removeTracedPayments is removePaymentsFor if partial funds have paid. It returns false if none have.
func (st *State) removeTracedPayments(i int, list []bill.Record) bool {
	p, partial := &st.Parts[i], st.PartialFunds(i)
	runs := slices.Concat(p.Coverages...)
	if !slices.ContainsFunc(partial, func(funds DatedAccounts) bool { return slices.ContainsFunc(runs, funds.HasPaid) }) {
		return false
	}
	spans := st.usageSpans(i, partial, list)
	for j := range p.Coverages {
		voided, _ := p.trace(j, spans, partial)
		st.GiveBack(i, p.Coverages[j].remove(p.Coverages[j].withoutCredits(voided)))
	}
	return true
}

// ReleasePartialPayments gives back what partial funds have paid for usage of their periods. A
// reassignment moves that usage to another part, and the payments must not stay behind for other usage.
func (st *State) ReleasePartialPayments(list []bill.Record) {
	for i := range st.Parts {
		p, partial := &st.Parts[i], st.PartialFunds(i)
		if len(partial) == 0 {
			continue
		}
		spans := st.usageSpans(i, partial, list)
		for k := range spans {
			spans[k].leaves = slices.ContainsFunc(partial, spans[k].isWithin)
		}
		for j := range p.Coverages {
			leaving, _ := p.trace(j, spans, partial)
			for k, e := range p.Coverages[j] {
				if e.Kind == bill.WrittenOff || e.Kind == bill.Credited { // see MoveWaivers
					leaving[k] = new(big.Int)
				}
			}
			st.GiveBack(i, p.Coverages[j].remove(leaving))
		}
	}
}
