package priceplan

import (
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/system"
)

// This file stores price corrections, with which an administrator replaces a wrong price for a month. A revision of a
// metric is its definition since the plan version that last changed it. A tariff is an asset and a price class.

// CorrectedPrice overrides the prices of a metric's revision for the usage of one month. The plan's
// version stays as it is, because jobs keep the price of their submission.
type CorrectedPrice struct {
	Key    PriceKey
	Prices []Price
}

// Fields implements [kv.Layout].
func (p *CorrectedPrice) Fields(f kv.Fields) kv.Fields {
	f = f.With(p.Key.Revision.Fields).Text(&p.Key.Metric).Int(&p.Key.Month)
	return kv.List(f, &p.Prices, schema.MaxPrices+MaxClassPrices, (*Price).Fields)
}

// PriceKey names a revision of a metric, and a month.
type PriceKey struct {
	Revision ID
	Metric   string
	Month    int64
}

// AppendKey implements kv.Key.
func (k PriceKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.StringKey(k.Metric).AppendKey(k.Revision.AppendKey(b)), uint64(k.Month))
}

// CorrectedPrices has the price corrections that apply to all projects.
var CorrectedPrices = kv.NewTable(&schema.Tables, "usage/corrected_price", (*CorrectedPrice).Fields,
	func(p CorrectedPrice) PriceKey { return p.Key }, kv.Resident)

// PlanPrices returns the prices of the metric without any correction.
func (k PriceKey) PlanPrices(r kv.Reader) []Price {
	if version := Table.Ref(r, k.Revision); version != nil && version.Metric(k.Metric) != nil {
		return version.Metric(k.Metric).Prices
	}
	return nil
}

// correctedAdmissionFormat is the format from which jobs, prepaid terms and allowances get corrected prices.
const correctedAdmissionFormat = 6

// Corrections are the corrected prices of one tariff, as they were at the time of a purchase.
type Corrections []Correction

// Correction replaces the price of a metric whose function is Sum.
type Correction struct {
	Metric, Asset string
	Amount        money.Amount
}

// Fields implements [kv.Layout].
func (all *Corrections) Fields(f kv.Fields) kv.Fields {
	return kv.List(f, (*[]Correction)(all), schema.MaxMetrics, func(c *Correction, f kv.Fields) kv.Fields {
		return f.Text(&c.Metric, &c.Asset).Amount(&c.Amount)
	})
}

// CorrectionsAt returns the corrected prices of a tariff for the month of now, where they differ from the version's own
// prices. It covers only metrics whose function is Sum.
func (v *Version) CorrectionsAt(r kv.Reader, tariff Tariff, now int64) (all Corrections) {
	var format uint32
	kv.MeterOf(r).Uncounted(func() { format = system.CurrentFormat(r) })
	if format < correctedAdmissionFormat {
		return nil
	}
	month, _ := calendar.Month(now)
	for i := range v.Metrics {
		m := &v.Metrics[i]
		if m.Function != Sum || len(m.Prices) == 0 {
			continue
		}
		corrected := CorrectedPrices.Ref(r, PriceKey{ID{v.ID.Resource, v.ID.Name, m.Revision}, m.Name, month})
		if corrected == nil {
			continue
		}
		listed := Metric{Prices: corrected.Prices}
		amount := listed.ForClass(tariff.Class).UnitPrice(tariff.Asset)
		if listed.PriceIn(tariff.Asset) >= 0 && amount != m.ForClass(tariff.Class).UnitPrice(tariff.Asset) {
			all = append(all, Correction{m.Name, tariff.Asset, amount})
		}
	}
	return all
}

// Corrected returns the version with its corrections, which replace all prices of their metrics.
func (v *Version) Corrected(all Corrections) *Version {
	if len(all) == 0 {
		return v
	}
	priced := *v
	priced.Metrics = slices.Clone(v.Metrics)
	for _, c := range all {
		if m := priced.Metric(c.Metric); m != nil {
			m.Prices = []Price{{Tariff{Asset: c.Asset}, c.Amount}}
		}
	}
	return &priced
}
