package usage

import (
	"math"
	"math/big"

	"acquired/fsm/kv"
	"acquired/fsm/system"
)

// share is what a line adds to a bill.
type share struct {
	line
	plan   *planVersion
	metric *metric
}

// shares gives what a bill is made of, as it is at a time.
func (b *bill) shares(r kv.Reader, all versions, at int64) (list []share) {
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
			plan, m := all.priced(r, b.key.Project, l.key.metric, l.key.revision, usageMonth(l.key.month, l.key.late))
			list = append(list, share{l, plan, m})
		}
		if _, m := all.revision(l.key.metric, l.key.revision); m.function == gauge {
			for _, w := range all.windows(k.metric, b.key.Month) {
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
				_, m := all.revision(l.key.metric, l.key.revision)
				l.n = adjusted(r, &l.key, m, l.n)
				if m.function == interval && l.n.Sign() < 0 && system.CurrentFormat(r) >= 3 {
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
	return rounded(s.plan.minor(asset, s.plan.price(s.metric, asset, s.n)), Down)
}

// runs says whether a gauge grows; or an interval, which ends with its month.
func (b *bill) runs(r kv.Reader, all versions, inMonth bool) bool {
	for name := ""; ; {
		l, ok := firstLine(r, lineKey{ProjectPlanKey: b.key.ProjectPlanKey, metric: name, month: math.MaxInt64, revision: math.MaxUint32})
		if !ok || l.key.ProjectPlanKey != b.key.ProjectPlanKey {
			return false
		}
		if _, m := all.revision(l.key.metric, l.key.revision); l.rate.Sign() != 0 && (inMonth || m.function == gauge) {
			return true
		}
		name = l.key.metric + "\x01"
	}
}

// firstCurrency returns the asset of the first price, in which usage is shown that is not charged.
func firstCurrency(shares []share) (asset string, scale uint8) {
	for _, s := range shares {
		if len(s.metric.prices) > 0 {
			asset = s.metric.prices[0].asset
			return asset, s.plan.revenue[s.plan.revenueIn(asset)].scale
		}
	}
	return "", 0
}
