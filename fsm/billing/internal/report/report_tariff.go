package report

import (
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

// This file finds the price of a line (a project's monthly total of a metric) cheaply. A tariff, which is an asset and
// a customer class, selects one of a metric's prices, and a rate converts quantities at that price. In general, finding
// a line's tariffs requires evaluating the whole bill with settle.Summarize. But most bills have a single tariff, which
// can be looked up. The shortcuts here must give the same result as that evaluation.

// tariffCache caches prices, and the tariffs of the bills that have only one.
type tariffCache struct {
	// spans are the ranges of project ids that cover the report. Their month is not set.
	spans       []schema.Span
	readSpans   map[schema.Span]bool
	billTariffs map[schema.BillKey]priceplan.Tariff
	// prices is shared by all projects, so its keys have no project. The exception is while isRepricing is set, when a
	// price correction has reached only some projects.
	prices      map[lineOfBill]*linePrices
	isRepricing bool
	// corrected caches wasCorrected.
	corrected map[uint64]bool
}

func newTariffCache(r kv.Reader) tariffCache {
	c := tariffCache{
		readSpans: make(map[schema.Span]bool), billTariffs: make(map[schema.BillKey]priceplan.Tariff),
		prices: make(map[lineOfBill]*linePrices), corrected: make(map[uint64]bool),
	}
	for range bill.Repricings.All(r) {
		c.isRepricing = true
	}
	return c
}

// linePrices holds the prices of a metric in one month.
type linePrices struct {
	version *priceplan.Version
	metric  *priceplan.Metric
	// only holds the single rate that the plan allows, or is nil if several are possible.
	only []*rate
	// onlyAsset is the plan's asset if it has never had another, and otherwise "".
	onlyAsset string
}

// pricesOf returns the prices that apply to a line, and caches them.
func (b *builder) pricesOf(key lineOfBill) *linePrices {
	if !b.isRepricing {
		key.bill.Project = 0
	}
	p := b.prices[key]
	if p != nil {
		return p
	}
	p = new(linePrices)
	versions := b.versionsOf(key.bill.ProjectPlanKey)
	p.version, p.metric = bill.PricedMetric(b.v, versions, key.bill.Project, key.Metric, key.Revision, key.bill.Month)
	if tariff, ok := versions.OnlyTariff(p.metric); ok {
		p.only = []*rate{b.rateOf(p.version, p.metric, tariff)}
	}
	p.onlyAsset = onlyAssetOf(versions)
	b.prices[key] = p
	return p
}

// onlyRate returns the single rate of a line, or nil if its bill must be evaluated to find the rates.
func (b *builder) onlyRate(s *bill.Series, key lineOfBill) []*rate {
	// There is no shortcut for usage that arrived after its month had closed.
	if key.Late != 0 {
		return nil
	}
	p := b.pricesOf(key)
	if p.only != nil {
		return p.only
	}
	tariff, isKnown := b.tariffOfBill(key.bill)
	switch {
	case !isKnown:
		return nil
	case tariff.Asset == "":
		// A tariff without an asset means that all usage on the bill is free.
		tariff.Asset, isKnown = b.assetOfFreeLine(s, key, p)
	case tariff.Asset != p.onlyAsset:
		// The plan allows other assets, and a line with a quantity of 0 is shown in the asset of usualTariff. The line
		// need not be read if that is also the asset of the bill.
		isKnown = tariff.Asset == b.usualTariff(s, p.metric, key.bill.Month).Asset
	}
	if !isKnown {
		return nil
	}
	return []*rate{b.rateOf(p.version, p.metric, tariff)}
}

// assetOfFreeLine returns the asset in which to show a line of a bill whose usage is all free. Evaluating the bill
// would choose the asset of its first line with a price. The result is false if that cannot be predicted.
func (b *builder) assetOfFreeLine(s *bill.Series, key lineOfBill, p *linePrices) (string, bool) {
	isPricedSum := func(m priceplan.Metric) bool { return m.Function == priceplan.Sum && len(m.Prices) > 0 }
	switch {
	case p.onlyAsset == "":
		// The plan has had several assets, so the first priced line could be in any of them.
		return "", false
	case len(p.metric.Prices) > 0:
		return p.onlyAsset, true
	case p.metric.Function != priceplan.Sum || !slices.ContainsFunc(p.version.Metrics, isPricedSum):
		return "", false
	}
	// The metric has no price, but another metric of the plan has one. An empty line is shown in the project's default
	// asset (see usualTariff), and any other line in the plan's asset.
	lineKey := bill.LineKey{ProjectPlanKey: s.PlanKey(), Metric: key.Metric, Month: key.bill.Month, Revision: key.Revision}
	l := bill.Lines.Ref(b.v, lineKey)
	if l == nil || l.Quantity.Sign() == 0 {
		return b.usualTariff(s, p.metric, key.bill.Month).Asset, true
	}
	return p.onlyAsset, true
}

// tariffOfBill returns the tariff of a bill, and false unless the bill is known to have only one.
func (b *builder) tariffOfBill(key schema.BillKey) (priceplan.Tariff, bool) {
	span := schema.Span{Month: key.Month, First: key.Project, Last: key.Project}
	// Read the tariffs of all the report's projects in one scan.
	if len(b.spans) == 1 {
		span.First, span.Last = b.spans[0].First, b.spans[0].Last
	}
	if !b.readSpans[span] {
		b.readSpans[span] = true
		b.readTariffs(span)
	}
	tariff, ok := b.billTariffs[key]
	return tariff, ok
}

func (b *builder) readTariffs(span schema.Span) {
	for shared := range item.SharedTariffs(b.v, span) {
		b.billTariffs[shared.Bill] = shared.Tariff
	}
}

// onlyAssetOf returns the asset of a plan that has never had another, or else "".
func onlyAssetOf(versions priceplan.Versions) string {
	if len(versions[0].Revenue) == 0 {
		return ""
	}
	asset := versions[0].Revenue[0].Asset
	hasOther := func(version priceplan.Version) bool {
		return len(version.Revenue) != 1 || version.Revenue[0].Asset != asset
	}
	if slices.ContainsFunc(versions, hasOther) {
		return ""
	}
	return asset
}
