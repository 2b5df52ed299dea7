package report

import (
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/system"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	"acquired/fsm/usage/internal/settle"
)

// pricedShare is the fraction of a quantity that has one tariff.
type pricedShare struct {
	plan.Tariff
	fraction *big.Rat
}

// enter adds a quantity to its rows, one for each asset. late is the closed month that it corrects, or 0.
func (b *builder) enter(s *bill.Series, versions plan.Versions, name string, w plan.Window, n *big.Int, late int64) {
	version, m := bill.PricedMetric(b.v, versions, s.Project, name, w.Revision, bill.UsageMonth(w.Month, late))
	if b.shortcut != nil && late == 0 && n.Sign() != 0 && b.shortcut(s, version, m, w.Month, n) {
		return
	}
	r := row{correction: late != 0}
	r.of[2] = b.department
	for i, value := range [...]string{
		schema.MonthName(w.Month), b.day, string(s.ProjectPath), string(s.ResourcePath), s.Plan, s.Space, s.Consumer, s.Instance, name, b.period,
	} {
		if slices.Contains(b.by, columns[i]) {
			r.of[i] = value
		}
	}
	for _, share := range b.tariffs(s, m, w.Month, bill.LineID{Metric: name, Revision: w.Revision, Late: late}) {
		b.addShare(r, version, m, share, n)
	}
}

// addShare adds a share of a quantity to the row of its asset.
func (b *builder) addShare(r row, version *plan.Version, m *plan.Metric, share pricedShare, n *big.Int) {
	r.asset = share.Asset
	sum := b.rows[r]
	if sum == nil {
		sum = &sums{new(big.Rat), new(big.Rat), m.Name, m.Unit, false}
		b.rows[r], b.order = sum, append(b.order, r)
	}
	sum.mixed = sum.mixed || sum.metric != m.Name || sum.unit != m.Unit
	sum.quantity.Add(sum.quantity, new(big.Rat).Mul(share.fraction, m.Units(n, version.Digits)))
	sum.amount.Add(sum.amount, new(big.Rat).Mul(share.fraction, version.Price(m.ForClass(share.Class), r.asset, n)))
}

// tariffs returns how a line is charged in a month, or could be. If the bill has it in several tariffs,
// each of its series and days is divided in the same proportion.
func (b *builder) tariffs(s *bill.Series, m *plan.Metric, month int64, line bill.LineID) []pricedShare {
	whole := big.NewRat(1, 1)
	if system.CurrentFormat(b.v) < 4 {
		return []pricedShare{{plan.Tariff{Asset: b.assetFormat3(s, m, month)}, whole}}
	}
	billed := b.billed(s, month)
	var shares []pricedShare
	total := new(big.Rat)
	for _, c := range billed.charges {
		if c.LineID == line && c.Quantity.Sign() != 0 {
			quantity := new(big.Rat).SetInt(c.Quantity)
			shares = append(shares, pricedShare{c.Tariff, quantity})
			total.Add(total, quantity)
		}
	}
	if total.Sign() == 0 {
		usual := billed.usual
		if usual.Asset == "" && len(m.Prices) > 0 {
			usual.Asset = m.Prices[0].Asset
		}
		return []pricedShare{{usual, whole}}
	}
	for _, share := range shares {
		share.fraction.Quo(share.fraction, total)
	}
	return shares
}

// billedMonth is what a report needs of a bill. usual is the tariff of usage that is not on it, such as jobs.
type billedMonth struct {
	charges []bill.Charge
	usual   plan.Tariff
}

func (b *builder) billed(s *bill.Series, month int64) billedMonth {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}
	found, ok := b.months[key]
	if ok {
		return found
	}
	if of, ok := bill.Table.Get(b.v, key); ok {
		found.charges = settle.Summarize(b.v, &of).Charges
	}
	if schema.IsSameNode(b.v, s.ProjectPath, s.Project) {
		_, end := calendar.Month(month)
		valid := funds.TimelineOf(b.v, s.ProjectPath, s.ResourcePath, b.versions(s)).At(min(b.v.Time, end-1))
		found.usual = plan.Tariff{Asset: valid.Asset, Class: valid.Class}
	}
	b.months[key] = found
	return found
}
