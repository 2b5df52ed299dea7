package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/system"
	"acquired/fsm/usage/internal/schema"
)

// pricedShare is the fraction of a quantity that has one tariff.
type pricedShare struct {
	tariff
	fraction *big.Rat
}

// enter adds a quantity to its rows, one for each asset. late is the closed month that it corrects, or 0.
func (b *reporting) enter(s *series, all versions, name string, w window, n *big.Int, late int64) {
	plan, m := all.priced(b.v, s.project, name, w.revision, usageMonth(w.month, late))
	if b.shortcut != nil && late == 0 && n.Sign() != 0 && b.shortcut(s, plan, m, w.month, n) {
		return
	}
	r := row{correction: late != 0}
	r.of[2] = b.department
	for i, value := range [...]string{
		schema.MonthName(w.month), b.day, string(s.ProjectPath), string(s.ResourcePath), s.plan, s.space, s.consumer, s.instance, name, b.period,
	} {
		if slices.Contains(b.by, columns[i]) {
			r.of[i] = value
		}
	}
	for _, share := range b.tariffs(s, m, w.month, lineOnBill{name, w.revision, late}) {
		b.addShare(r, plan, m, share, n)
	}
}

// addShare adds a share of a quantity to the row of its asset.
func (b *reporting) addShare(r row, plan *planVersion, m *metric, share pricedShare, n *big.Int) {
	r.asset = share.asset
	sum := b.rows[r]
	if sum == nil {
		sum = &sums{new(big.Rat), new(big.Rat), m.name, m.unit, false}
		b.rows[r], b.order = sum, append(b.order, r)
	}
	sum.mixed = sum.mixed || sum.metric != m.name || sum.unit != m.unit
	sum.quantity.Add(sum.quantity, new(big.Rat).Mul(share.fraction, m.units(n, plan.digits)))
	sum.amount.Add(sum.amount, new(big.Rat).Mul(share.fraction, plan.price(m.forClass(share.class), r.asset, n)))
}

// tariffs returns how a line is charged in a month, or could be. If the bill has it in several tariffs,
// each of its series and days is divided in the same proportion.
func (b *reporting) tariffs(s *series, m *metric, month int64, line lineOnBill) []pricedShare {
	whole := big.NewRat(1, 1)
	if system.CurrentFormat(b.v) < 4 {
		return []pricedShare{{tariff{asset: b.assetFormat3(s, m, month)}, whole}}
	}
	billed := b.billed(s, month)
	var shares []pricedShare
	total := new(big.Rat)
	for _, c := range billed.charges {
		if c.lineOnBill == line && c.quantity.Sign() != 0 {
			quantity := new(big.Rat).SetInt(c.quantity)
			shares = append(shares, pricedShare{c.tariff, quantity})
			total.Add(total, quantity)
		}
	}
	if total.Sign() == 0 {
		usual := billed.usual
		if usual.asset == "" && len(m.prices) > 0 {
			usual.asset = m.prices[0].asset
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
	charges []charge
	usual   tariff
}

func (b *reporting) billed(s *series, month int64) billedMonth {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.planOf()}
	found, ok := b.months[key]
	if ok {
		return found
	}
	if of, ok := bills.Get(b.v, key); ok {
		found.charges = of.load(b.v, b.versions(s), b.v.Time).charges
	}
	if schema.IsSameNode(b.v, s.ProjectPath, s.project) {
		_, end := calendar.Month(month)
		funds := timelineOf(b.v, s.ProjectPath, s.ResourcePath, b.versions(s)).at(min(b.v.Time, end-1))
		found.usual = tariff{funds.Asset, funds.Class}
	}
	b.months[key] = found
	return found
}
