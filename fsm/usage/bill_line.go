package usage

import (
	"math"
	"math/big"

	"acquired/fsm/kv"
	"acquired/fsm/system"
	"acquired/fsm/usage/internal/plan"
)

// share is what a line adds to a bill.
type share struct {
	line
	plan   *plan.Version
	metric *plan.Metric
}

// shares gives what a bill is made of, as it is at a time.
func (b *bill) shares(r kv.Reader, versions plan.Versions, at int64) (list []share) {
	for name := ""; ; {
		k := lineKey{ProjectPlanKey: b.key.ProjectPlanKey, metric: name, month: math.MaxInt64, revision: math.MaxUint32}
		l, ok := firstLine(r, k)
		if !ok || l.key.ProjectPlanKey != k.ProjectPlanKey {
			return list
		}
		name = l.key.metric + "\x01" // which is before all other names
		k.metric = l.key.metric
		add := func(l line) {
			kv.MeterOf(r).Charge(costOfPricing)
			version, m := pricedMetric(r, versions, b.key.Project, l.key.metric, l.key.revision, usageMonth(l.key.month, l.key.late))
			list = append(list, share{l, version, m})
		}
		if _, m := versions.Revision(l.key.metric, l.key.revision); m.Function == plan.Gauge {
			for _, w := range versions.Windows(k.metric, b.key.Month) {
				l := gaugeLine(r, k, w)
				l.n = l.at(at, w)
				add(l)
			}
			continue
		}
		k.month = b.key.Month
		for l := range lines.From(r, k) {
			if l.key.ProjectPlanKey != k.ProjectPlanKey || l.key.metric != k.metric || l.key.month != k.month {
				break
			}
			if !l.key.paid {
				l.n = l.at(at, l.key.ofMonth())
				_, m := versions.Revision(l.key.metric, l.key.revision)
				l.n = adjusted(r, &l.key, m, l.n)
				if m.Function == plan.Interval && l.n.Sign() < 0 && system.CurrentFormat(r) >= 3 {
					l.n = new(big.Int) // a stop without its start earns no credit
				}
				add(l)
			}
		}
	}
}

func firstLine(r kv.Reader, k lineKey) (l line, ok bool) {
	for l := range lines.From(r, k) {
		return l, true
	}
	return l, false
}

// amount is what the line costs, rounded down to the minor unit of the asset.
func (s *share) amount(asset string) *big.Int {
	return plan.Round(s.plan.InMinorUnits(asset, s.plan.Price(s.metric, asset, s.n)), plan.Down)
}

// runs says whether a gauge grows; or an interval, which ends with its month.
func (b *bill) runs(r kv.Reader, versions plan.Versions, inMonth bool) bool {
	for name := ""; ; {
		l, ok := firstLine(r, lineKey{ProjectPlanKey: b.key.ProjectPlanKey, metric: name, month: math.MaxInt64, revision: math.MaxUint32})
		if !ok || l.key.ProjectPlanKey != b.key.ProjectPlanKey {
			return false
		}
		if _, m := versions.Revision(l.key.metric, l.key.revision); l.rate.Sign() != 0 && (inMonth || m.Function == plan.Gauge) {
			return true
		}
		name = l.key.metric + "\x01"
	}
}

// firstCurrency returns the asset of the first price, in which usage is shown that is not charged.
func firstCurrency(shares []share) (asset string, scale uint8) {
	for _, s := range shares {
		if len(s.metric.Prices) > 0 {
			asset = s.metric.Prices[0].Asset
			return asset, s.plan.Revenue[s.plan.RevenueIn(asset)].Scale
		}
	}
	return "", 0
}
