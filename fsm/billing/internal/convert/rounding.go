package convert

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/schema"
)

// Format 4 rounded the records of a part (usage with the same funds) in the order of their arrival, but items are
// rounded day by day. The total is the same, but a cent can move to a day that has different funds.

// keepRounding moves such cents out of the period of each source of funds, if format 4 considered that period fully
// covered. Otherwise the source would be charged for them after the upgrade.
func (s *spreading) keepRounding(records []format4.RecordCost) {
	if !slices.ContainsFunc(s.items, func(it *item.Item) bool { return it.Due().Sign() > 0 }) {
		return
	}
	oldCosts := s.costsAtFormat4(records)
	// Rounding can explain at most one minor unit per line for each record and each item.
	mostRounding := big.NewInt(int64(len(s.Lines) * (len(records) + len(s.items))))
	for source := range s.Sources {
		var inside, outside []*item.Item
		due, covered := new(big.Int), new(big.Int)
		for _, it := range s.items {
			if !slices.Contains(it.Eligible, source) {
				outside = append(outside, it)
				continue
			}
			inside = append(inside, it)
			due.Add(due, it.Due())
			covered.Add(covered, it.Covered())
		}
		isRounding := due.Sign() > 0 && due.Cmp(mostRounding) <= 0 && covered.Cmp(oldCosts.Total(inside...)) >= 0
		if !isRounding || len(outside) == 0 {
			continue
		}
		for _, it := range inside {
			lowerCost(it, it.Due())
		}
		mostDue := slices.MaxFunc(outside, func(a, b *item.Item) int { return a.Due().Cmp(b.Due()) })
		lowerCost(mostDue, schema.Sub(nil, due))
	}
}

func lowerCost(it *item.Item, by *big.Int) {
	it.Carry(by)
	it.SettledCost = schema.Max(it.Cost, it.Covered())
}

// costsAtFormat4 rounds the part by itself: its records by arrival, and other usage in the order of the items.
func (s *spreading) costsAtFormat4(records []format4.RecordCost) (costs schema.Tally[*item.Item]) {
	for _, r := range records {
		costs.Add(s.Find(s.KeyOf(r.Record)), r.Cost)
	}
	withoutRecords := slices.DeleteFunc(slices.Clone(s.items), func(it *item.Item) bool { return costs.Sums[it] != nil })
	for _, line := range s.Lines {
		var quantity, before *big.Int
		for _, it := range withoutRecords {
			quantity = schema.Add(quantity, it.Quantities.Of(line.ID()))
			after := line.CostOf(quantity, s.FundsOf(it).Tariff)
			costs.Add(it, schema.Sub(after, before))
			before = after
		}
	}
	return costs
}
