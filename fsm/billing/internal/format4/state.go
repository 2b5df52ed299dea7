package format4

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// State is a bill with its breakdown, brought up to date and priced. Queries only read it. A command
// changes it, and then calls Store.
type State struct {
	*bill.Bill
	Breakdown
	R        kv.Reader
	Versions priceplan.Versions
	Now      int64

	Lines []bill.LineUsage
	// Costs has what each part costs, and Charges what each line costs in each tariff.
	Costs   []*big.Int
	Charges []bill.Charge

	// Moved are records that have joined another part, and Waivers changes of what is written off or credited.
	Moved   []bill.Record
	Waivers []bill.Waiver
	// DueBefore is set during a reassignment, and has what each part had due before it.
	DueBefore schema.Amounts
	// LastTraced is the cache of tracePeriodOf.
	LastTraced *TracedPart
	// CachedTimeline is read when it is first needed.
	CachedTimeline *funds.Timeline
}

// Evaluate returns the state of the bill, in which no part is covered by more than it costs.
func Evaluate(r kv.Reader, b *bill.Bill, versions priceplan.Versions, now int64) *State {
	st := Load(r, b, versions, now)
	st.ShortenCoverages(LessUsage)
	return st
}

// Load returns the state of the bill, with its coverages as they are stored.
func Load(r kv.Reader, b *bill.Bill, versions priceplan.Versions, now int64) *State {
	st := &State{Bill: b, R: r, Versions: versions, Now: now}
	return st.Read()
}

// Read fills the state from the stored lines and breakdown, and prices it.
func (st *State) Read() *State {
	st.Lines = st.Bill.LineUsages(st.R, st.Versions, st.Now)
	if stored, ok := Breakdowns.Get(st.R, st.Bill.Key); ok {
		st.Breakdown = stored.Clone()
	} else {
		st.inherit()
	}
	st.seal()
	st.chargeOnceFunded()
	if st.StaleMaxima {
		if list, ok := st.Records(maxTraced); ok {
			st.recount(list)
		}
		st.StaleMaxima = false
	}
	st.price()
	return st
}

// Store writes the breakdown, but not the bill.
func (st *State) Store(tx *command.Tx) {
	Breakdowns.Put(tx.Tx, st.Breakdown.Clone())
	for _, r := range st.Moved {
		bill.Records.Put(tx.Tx, r)
	}
	for _, change := range st.Waivers {
		change.Record(tx)
	}
	st.Moved, st.Waivers = nil, nil
}

func (st *State) month() (start, end int64) { return calendar.Month(st.Bill.Key.Month) }

// Timeline has no funds if the bill's project or resource was removed: a namesake owes nothing.
func (st *State) Timeline() funds.Timeline {
	if st.CachedTimeline == nil {
		st.CachedTimeline = &funds.Timeline{IgnoreAfter: schema.MaxTime}
		if st.Exists(st.R) {
			*st.CachedTimeline = funds.TimelineOf(st.R, st.ProjectPath, st.ResourcePath, st.Versions)
		}
	}
	return *st.CachedTimeline
}

// The work of the arithmetic, in the units of package worklimit: for a bill, and for each line of each part.
const (
	costOfBill    = 100
	costOfPricing = 30
)

// price works out Costs and Charges. Each line is rounded down once in each tariff: a part gets what
// its quantity adds to the rounded total of the parts before it.
func (st *State) price() {
	kv.MeterOf(st.R).Charge(costOfBill + costOfPricing*len(st.Lines)*len(st.Parts))
	st.Costs, st.Charges = make([]*big.Int, len(st.Parts)), nil
	st.LastTraced = nil
	for i := range st.Parts {
		st.Costs[i] = schema.Sub(nil, st.Parts[i].carried)
	}
	for _, s := range st.Lines {
		first, line := len(st.Charges), s.ID()
		restTo := st.restGoesTo(&s)
		for i := range st.Parts {
			p := &st.Parts[i]
			quantity := p.quantity(line)
			if i == restTo {
				quantity = schema.Add(quantity, schema.Sub(s.Quantity, st.stored(line)))
			} else if p.position(line) < 0 {
				continue
			}
			c := st.chargeFor(first, &s, &p.Funds)
			c.Quantity = schema.Add(c.Quantity, quantity)
			amount := s.CostOf(c.Quantity, c.Tariff)
			if !c.Uncharged {
				st.Costs[i] = schema.Add(st.Costs[i], schema.Sub(amount, c.Amount))
			}
			c.Amount = amount
		}
	}
}

// restGoesTo returns the part that has what the parts have not stored of a line, or -1.
func (st *State) restGoesTo(s *bill.LineUsage) int {
	if s.Metric.IsContinuous() && len(st.Segments) > 0 {
		return int(st.Segments[len(st.Segments)-1].Part)
	}
	for i := range slices.Backward(st.Parts) {
		if st.Parts[i].position(s.ID()) >= 0 {
			return i
		}
	}
	return len(st.Parts) - 1
}

// StoreRests gives the parts what they have not stored of sums and maxima, such as the fall of a max.
// That would otherwise move to the next part that gets the line.
func (st *State) StoreRests() {
	for _, s := range st.Lines {
		rest := schema.Sub(s.Quantity, st.stored(s.ID()))
		if to := st.restGoesTo(&s); to >= 0 && !s.Metric.IsContinuous() && rest.Sign() != 0 {
			st.Parts[to].add(s.ID(), rest)
		}
	}
}

// chargeFor returns the charge of a line for some funds. Those of the line begin at first.
func (st *State) chargeFor(first int, s *bill.LineUsage, snapshot *funds.Snapshot) *bill.Charge {
	want := bill.Charge{Tariff: snapshot.Tariff, Uncharged: !snapshot.IsCharged()}
	if want.Uncharged {
		want.Asset, _ = bill.FirstCurrency(st.Lines)
	}
	for i := first; i < len(st.Charges); i++ {
		if c := &st.Charges[i]; c.Tariff == want.Tariff && c.Uncharged == want.Uncharged {
			return c
		}
	}
	want.Item = bill.Item{LineID: s.ID(), Price: s.Metric.ForClass(want.Class).UnitPrice(want.Asset), Corrects: s.Key.Late}
	st.Charges = append(st.Charges, want)
	return &st.Charges[len(st.Charges)-1]
}

// coverageCosts divides the cost of a part among its coverages.
func (st *State) coverageCosts(i int) schema.Amounts {
	return schema.WeightsOf(st.Parts[i].Funds.Shares).Apportion(schema.AtLeastZero(st.Costs[i]))
}

// Dues returns what each coverage of a part lacks.
func (st *State) Dues(i int) schema.Amounts {
	dues := st.coverageCosts(i)
	for j, c := range st.Parts[i].Coverages {
		dues[j] = schema.AtLeastZero(schema.Sub(dues[j], c.covered()))
	}
	return dues
}

// Debts returns what is due in each asset.
func (st *State) Debts() (all []bill.Debt) {
	for _, i := range st.OldestFirst() {
		funds := &st.Parts[i].Funds
		all = bill.AddDebt(all, bill.Debt{Asset: funds.Asset, Scale: funds.Scale, Amount: st.Dues(i).Sum()})
	}
	return all
}

// ShortenCoverages gives back what covers more than the parts cost.
func (st *State) ShortenCoverages(why Reduction) {
	for i := range st.Parts {
		for j, cost := range st.coverageCosts(i) {
			st.GiveBack(i, st.Parts[i].Coverages[j].shorten(cost, why))
		}
	}
}

// GiveBack turns entries that were removed from a part into refunds, and takes back write-offs and credits.
// It returns the entries as they were refunded.
func (st *State) GiveBack(i int, removed Coverage) Coverage {
	asset := st.Parts[i].Funds.Asset
	removed = st.Parts[i].keepShares(removed)
	for _, e := range removed {
		if e.Kind != bill.Paid {
			st.NoteWaiver(e.Kind, asset, "the charge was reduced", schema.Sub(nil, e.Amount))
		} else if j := st.refundTo(e.PaidBy); j >= 0 {
			st.Refunds[j].Amount = schema.Add(st.Refunds[j].Amount, e.Amount)
		} else {
			st.Refunds = append(st.Refunds, Refund{e.PaidBy, asset, e.Amount})
		}
	}
	return removed
}

func (b *Breakdown) refundTo(by bill.PaidBy) int {
	return slices.IndexFunc(b.Refunds, func(r Refund) bool { return r.PaidBy == by })
}

// DueIn returns what is due in an asset.
func (st *State) DueIn(asset string) *big.Int {
	for _, d := range st.Debts() {
		if d.Asset == asset {
			return d.Amount
		}
	}
	return new(big.Int)
}

// Finish stores the breakdown, and the bill with the time of its next settlement.
func (st *State) Finish(tx *command.Tx) {
	st.Store(tx)
	isNegative := slices.ContainsFunc(st.Costs, func(cost *big.Int) bool { return cost.Sign() < 0 })
	left := bill.Outcome{Debts: st.Debts(), OwesRefund: len(st.Refunds) > 0, IsNegative: isNegative, HasUncharged: st.HasUncharged()}
	st.ScheduleAfter(tx, st.Versions, left)
}
