package paying

import (
	"math"
	"slices"
)

// This file follows the section "Free amounts and tiers" of docs/reference/price-rules.md. The state machine charges the
// highest price and subtracts discounts. The model instead prices each part of the month's quantity at its own price.

// tier is a price for the quantity up to a bound or above it, in the metric's units.
type tier struct {
	UpTo, Above int64
	USD, EUR    mills
}

// band is a range of the month's quantity with one price.
type band struct {
	from, until int64
	price       mills
}

// bandsOf divides all quantities among a metric's tiers and the price that a customer usually pays.
func bandsOf(tiers []tier, asset string, usual mills, per int64) []band {
	bands := []band{{from: math.MinInt64, price: usual}}
	startBand := func(from int64, price mills) {
		bands[len(bands)-1].until = from * per
		bands = append(bands, band{from: from * per, until: math.MaxInt64, price: price})
	}
	var reached int64
	for _, t := range tiers {
		price := min(usual, t.USD)
		if asset == "EUR" {
			price = min(usual, t.EUR)
		}
		if t.Above != 0 {
			startBand(t.Above, price)
			continue
		}
		startBand(reached, price)
		startBand(t.UpTo, usual)
		reached = t.UpTo
	}
	return bands
}

// tiersFor returns the tiers that an item gets for a metric.
func (m *model) tiersFor(b *bill, it *item, metric string) []tier {
	i := slices.IndexFunc(m.tiered, func(s putTiers) bool { return s.Resource == b.resource && s.Metric == metric })
	if i < 0 || it.funds.asset == "" || it.funds.owner != b.project && !m.tiered[i].Subprojects {
		return nil
	}
	return m.tiered[i].Tiers
}

func (m *model) hasTiers(resource string) bool {
	return slices.ContainsFunc(m.tiered, func(s putTiers) bool { return s.Resource == resource })
}

// tierWalk prices the items of a bill in their order.
type tierWalk struct {
	// positions is how much of each line has counted towards its tiers.
	positions map[line]int64
	// saved is what the tiers have taken off, as quantities times prices.
	saved map[savingKey]int64
}

type savingKey struct{ metric, asset string }

func newTierWalk() *tierWalk {
	return &tierWalk{positions: make(map[line]int64), saved: make(map[savingKey]int64)}
}

// cost returns the cost of an item's quantity, whose rounding starts at the running total before.
func (w *tierWalk) cost(tiers []tier, q lineQuantity, asset string, usual mills, per, before int64) (cost cents) {
	from := w.positions[q.line]
	w.positions[q.line] += q.quantity
	for _, b := range bandsOf(tiers, asset, usual, per) {
		start, end := min(max(from, b.from), b.until), min(max(from+q.quantity, b.from), b.until)
		cost += b.price.times(before+end-from, per) - b.price.times(before+start-from, per)
		w.saved[savingKey{q.metric, asset}] += (end - start) * int64(usual-b.price)
	}
	return cost
}
