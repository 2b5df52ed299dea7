package bill

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// A paid line adds up a project's usage of a metric that was paid for directly, without a bill. If an administrator has
// corrected the price, some of that usage was bought at the corrected price. This file tracks how much.

// CorrectedUsage is the part of a paid line that was bought at corrected prices in one asset.
type CorrectedUsage struct {
	Asset string
	// Priced is the sum of each quantity times its price.
	Quantity, Priced *big.Int
}

func (c *CorrectedUsage) fields(f kv.Fields) kv.Fields {
	f = schema.BigField(&c.Quantity, f.Text(&c.Asset))
	return schema.BigField(&c.Priced, f)
}

// CountCorrected updates the corrected usage of a paid record's lines. operation is schema.Add to add the record, or
// schema.Sub to take it back.
func CountCorrected(tx *command.Tx, r *Record, corrections priceplan.Corrections, operation func(a, b *big.Int) *big.Int) {
	if len(corrections) == 0 {
		return
	}
	s := AllSeries.Ref(tx, r.Series)
	key := LineKey{ProjectPlanKey: s.PlanKey(), Month: r.BillMonth(), Paid: true}
	if r.Month != 0 {
		key.Late, _ = calendar.Month(r.Key.End)
	}
	version := priceplan.VersionByID(tx, priceplan.ID{Resource: s.Resource, Name: s.Plan, Version: r.Version})
	for _, c := range corrections {
		i := slices.IndexFunc(version.Metrics, func(m priceplan.Metric) bool { return m.Name == c.Metric })
		if i < 0 {
			continue
		}
		key.Metric, key.Revision = c.Metric, version.Metrics[i].Revision
		if l, ok := Lines.Get(tx, key); ok {
			l.addCorrected(c, operation(nil, r.Quantities[i]))
			Lines.Put(tx.Tx, l)
		}
	}
}

func (l *Line) addCorrected(c priceplan.Correction, quantity *big.Int) {
	l.Corrected = slices.Clone(l.Corrected)
	i := slices.IndexFunc(l.Corrected, func(part CorrectedUsage) bool { return part.Asset == c.Asset })
	if i < 0 {
		i = len(l.Corrected)
		l.Corrected = append(l.Corrected, CorrectedUsage{Asset: c.Asset})
	}
	part := &l.Corrected[i]
	part.Quantity = schema.Add(part.Quantity, quantity)
	part.Priced = schema.Add(part.Priced, new(big.Int).Mul(quantity, c.Amount.Big()))
}

// PaidCost returns the cost of a paid line, in whole units of the asset. Usage keeps the price at which it was bought,
// so for the corrected usage, the amount in Priced replaces the cost at the plan's price.
func (l *Line) PaidCost(version *priceplan.Version, tariff priceplan.Tariff) *big.Rat {
	m := version.Metric(l.Key.Metric).ForClass(tariff.Class)
	cost := version.Price(m, tariff.Asset, l.Quantity)
	for _, part := range l.Corrected {
		if part.Asset == tariff.Asset {
			divisor := new(big.Int).Mul(m.Divisor(version.Digits), schema.Pow10(priceplan.PriceScale))
			cost.Sub(cost, version.Price(m, tariff.Asset, part.Quantity))
			cost.Add(cost, new(big.Rat).SetFrac(part.Priced, divisor))
		}
	}
	return cost
}
