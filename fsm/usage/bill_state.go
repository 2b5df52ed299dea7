package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// billState is a bill with its sheet, brought up to date and priced. Queries only read it. A command
// changes it, and then calls store.
type billState struct {
	*bill
	sheet
	r   kv.Reader
	all plan.Versions
	now int64

	shares []share
	// costs has what each part costs, and charges what each line costs in each tariff.
	costs   []*big.Int
	charges []charge

	// moved are records that have joined another part, and reliefs changes of what is written off or credited.
	moved   []record
	reliefs []relief
	// dueBefore is set during a reassignment, and has what each part had due before it.
	dueBefore schema.Amounts
	// lastTraced is the cache of tracePeriodOf.
	lastTraced *tracedPart
	// funds is read when it is first needed.
	funds *funds.Timeline
}

// charge is a line as it appears on a bill, in one asset and class.
type charge struct {
	item
	// The asset is that of the price, also if the usage is not charged.
	plan.Tariff
	uncharged bool
}

func (c *charge) isSameLine(other charge) bool {
	return c.lineOnBill == other.lineOnBill && c.Tariff == other.Tariff && c.uncharged == other.uncharged
}

// billedAs identifies one of the rows in which a bill is shown.
type billedAs struct {
	asset     string
	uncharged bool
}

// evaluate returns the state of the bill, in which no part is covered by more than it costs.
func (b *bill) evaluate(r kv.Reader, versions plan.Versions, now int64) *billState {
	st := b.load(r, versions, now)
	st.shortenLanes(lessUsage)
	return st
}

// load returns the state of the bill, with its lanes as they are stored.
func (b *bill) load(r kv.Reader, versions plan.Versions, now int64) *billState {
	st := &billState{bill: b, r: r, all: versions, now: now}
	return st.read()
}

func (st *billState) read() *billState {
	st.shares = st.bill.shares(st.r, st.all, st.now)
	if stored, ok := sheets.Get(st.r, st.bill.key); ok {
		st.sheet = stored.clone()
	} else {
		st.inherit()
	}
	st.seal()
	st.chargeOnceFunded()
	if st.staleMaxima {
		if list, ok := st.records(maxTraced); ok {
			st.recount(list)
		}
		st.staleMaxima = false
	}
	st.price()
	return st
}

// store writes the sheet, but not the bill.
func (st *billState) store(tx *command.Tx) {
	sheets.Put(tx.Tx, st.sheet.clone())
	for _, r := range st.moved {
		records.Put(tx.Tx, r)
	}
	for _, change := range st.reliefs {
		change.record(tx)
	}
	st.moved, st.reliefs = nil, nil
}

func (st *billState) month() (start, end int64) { return calendar.Month(st.bill.key.Month) }

// exists reports whether neither the project nor the resource has been removed.
func (b *bill) exists(r kv.Reader) bool {
	return schema.IsSameNode(r, b.ProjectPath, b.key.Project) && schema.IsSameNode(r, b.ResourcePath, b.key.Resource)
}

// timeline has no funds if the bill's project or resource was removed: a namesake owes nothing.
func (st *billState) timeline() funds.Timeline {
	if st.funds == nil {
		st.funds = &funds.Timeline{IgnoreAfter: schema.MaxTime}
		if st.exists(st.r) {
			*st.funds = funds.TimelineOf(st.r, st.ProjectPath, st.ResourcePath, st.all)
		}
	}
	return *st.funds
}

// The work of the arithmetic, in the units of package budget: for a bill, and for each line of each part.
const (
	costOfBill    = 100
	costOfPricing = 30
)

// price works out costs and charges. Each line is rounded down once in each tariff: a part gets what
// its quantity adds to the rounded total of the parts before it.
func (st *billState) price() {
	kv.MeterOf(st.r).Charge(costOfBill + costOfPricing*len(st.shares)*len(st.parts))
	st.costs, st.charges = make([]*big.Int, len(st.parts)), nil
	st.lastTraced = nil
	for i := range st.parts {
		st.costs[i] = schema.Sub(nil, st.parts[i].carried)
	}
	for _, s := range st.shares {
		first, line := len(st.charges), s.onBill()
		restTo := st.restGoesTo(&s)
		for i := range st.parts {
			p := &st.parts[i]
			quantity := p.quantity(line)
			if i == restTo {
				quantity = schema.Add(quantity, schema.Sub(s.n, st.stored(line)))
			} else if p.position(line) < 0 {
				continue
			}
			c := st.chargeFor(first, &s, &p.funds)
			c.quantity = schema.Add(c.quantity, quantity)
			amount := s.costOf(c.quantity, c.Tariff)
			if !c.uncharged {
				st.costs[i] = schema.Add(st.costs[i], schema.Sub(amount, c.amount))
			}
			c.amount = amount
		}
	}
}

// restGoesTo returns the part that has what the parts have not stored of a line, or -1.
func (st *billState) restGoesTo(s *share) int {
	if s.metric.IsContinuous() && len(st.segments) > 0 {
		return int(st.segments[len(st.segments)-1].part)
	}
	for i := range slices.Backward(st.parts) {
		if st.parts[i].position(s.onBill()) >= 0 {
			return i
		}
	}
	return len(st.parts) - 1
}

// storeRests gives the parts what they have not stored of sums and maxima, such as the fall of a max.
// That would otherwise move to the next part that gets the line.
func (st *billState) storeRests() {
	for _, s := range st.shares {
		rest := schema.Sub(s.n, st.stored(s.onBill()))
		if to := st.restGoesTo(&s); to >= 0 && !s.metric.IsContinuous() && rest.Sign() != 0 {
			st.parts[to].add(s.onBill(), rest)
		}
	}
}

// chargeFor returns the charge of a line for some funds. Those of the line begin at first.
func (st *billState) chargeFor(first int, s *share, snapshot *funds.Snapshot) *charge {
	want := charge{Tariff: snapshot.Tariff, uncharged: !snapshot.IsCharged()}
	if want.uncharged {
		want.Asset, _ = firstCurrency(st.shares)
	}
	for i := first; i < len(st.charges); i++ {
		if c := &st.charges[i]; c.Tariff == want.Tariff && c.uncharged == want.uncharged {
			return c
		}
	}
	want.item = item{lineOnBill: s.onBill(), price: s.metric.ForClass(want.Class).UnitPrice(want.Asset), corrects: s.key.late}
	st.charges = append(st.charges, want)
	return &st.charges[len(st.charges)-1]
}

// costOf returns what a quantity of the line costs, rounded down to the minor unit of the asset. It
// is Plan.price without the fractions, which take several times as long.
func (s *share) costOf(quantity *big.Int, in plan.Tariff) *big.Int {
	cost := new(big.Int).Mul(quantity, s.metric.ForClass(in.Class).UnitPrice(in.Asset).Big())
	if i := s.plan.RevenueIn(in.Asset); i >= 0 {
		cost.Mul(cost, schema.Pow10(int(s.plan.Revenue[i].Scale)))
	}
	divisor := s.metric.Divisor(s.plan.Digits)
	return cost.Div(cost, divisor.Mul(divisor, schema.Pow10(plan.PriceScale)))
}

// laneCosts divides the cost of a part among its lanes.
func (st *billState) laneCosts(i int) schema.Amounts {
	return schema.WeightsOf(st.parts[i].funds.Shares).Apportion(schema.AtLeastZero(st.costs[i]))
}

// dues returns what each lane of a part lacks.
func (st *billState) dues(i int) schema.Amounts {
	dues := st.laneCosts(i)
	for j, l := range st.parts[i].lanes {
		dues[j] = schema.AtLeastZero(schema.Sub(dues[j], l.covered()))
	}
	return dues
}

// debt is an amount that is due.
type debt struct {
	asset  string
	scale  uint8
	amount *big.Int
}

func (d *debt) String() string { return schema.FormatSigned(d.amount, d.scale) + " " + d.asset }

// debts returns what is due in each asset.
func (st *billState) debts() (all []debt) {
	for _, i := range st.oldestFirst() {
		funds := &st.parts[i].funds
		all = addDebt(all, debt{funds.Asset, funds.Scale, st.dues(i).Sum()})
	}
	return all
}

// addDebt adds to a list that has one positive amount for each asset.
func addDebt(all []debt, more debt) []debt {
	if i := slices.IndexFunc(all, func(d debt) bool { return d.asset == more.asset }); i >= 0 {
		all[i].amount = schema.Add(all[i].amount, more.amount)
	} else if more.amount.Sign() > 0 {
		all = append(all, more)
	}
	return all
}

// isEven reports whether nothing is owed either way.
func (st *billState) isEven() bool {
	isNegative := func(cost *big.Int) bool { return cost.Sign() < 0 }
	return len(st.debts()) == 0 && len(st.refunds) == 0 && !slices.ContainsFunc(st.costs, isNegative)
}

func (s *sheet) hasUncharged() bool {
	return slices.ContainsFunc(s.parts, func(p part) bool { return !p.funds.IsCharged() })
}

// shortenLanes gives back what covers more than the parts cost.
func (st *billState) shortenLanes(why reduction) {
	for i := range st.parts {
		for j, cost := range st.laneCosts(i) {
			st.giveBack(i, st.parts[i].lanes[j].shorten(cost, why))
		}
	}
}

// giveBack turns runs that were removed from a part into refunds, and takes back write-offs and credits.
// It returns the runs as they were refunded.
func (st *billState) giveBack(i int, removed lane) lane {
	asset := st.parts[i].funds.Asset
	removed = st.parts[i].keepShares(removed)
	for _, r := range removed {
		if r.kind != paidRun {
			st.noteRelief(r.kind, asset, "the charge was reduced", schema.Sub(nil, r.amount))
		} else if j := st.refundTo(r.paidBy); j >= 0 {
			st.refunds[j].amount = schema.Add(st.refunds[j].amount, r.amount)
		} else {
			st.refunds = append(st.refunds, refund{r.paidBy, asset, r.amount})
		}
	}
	return removed
}

func (s *sheet) refundTo(by paidBy) int {
	return slices.IndexFunc(s.refunds, func(r refund) bool { return r.paidBy == by })
}
