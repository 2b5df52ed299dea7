package report

import (
	"slices"

	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/item"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	"acquired/fsm/usage/internal/settle"
)

// Most bills have one tariff. A report finds that without evaluating them.

// tariffCache has the bills with one tariff, as far as they have been read.
type tariffCache struct {
	// spans cover the report's projects, and have no month.
	spans       []schema.Span
	readSpans   map[schema.Span]bool
	billTariffs map[schema.BillKey]plan.Tariff
}

// onlyRate returns the rate of a line that is not late, or nil if its bill must be evaluated.
func (b *builder) onlyRate(s *bill.Series, month int64, line bill.LineID) *rate {
	if b.format < 4 || line.Late != 0 {
		return nil
	}
	versions := b.versions(s)
	version, m := bill.PricedMetric(b.v, versions, s.Project, line.Metric, line.Revision, month)
	tariff, isKnown := versions.OnlyTariff(m)
	if !isKnown {
		tariff, isKnown = b.tariffOfBill(schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()})
	}
	if isKnown && tariff.Asset == "" {
		tariff.Asset, isKnown = assetOfFreeUsage(versions)
	}
	if !isKnown {
		return nil
	}
	return b.rateOf(version, m, tariff)
}

func (b *builder) tariffOfBill(key schema.BillKey) (plan.Tariff, bool) {
	span := schema.Span{Month: key.Month, First: key.Project, Last: key.Project}
	if len(b.spans) == 1 && b.format >= item.Format {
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
	for shared := range settle.SharedTariffs(b.v, span) {
		b.billTariffs[shared.Bill] = shared.Tariff
	}
}

// assetOfFreeUsage returns the asset in which a bill shows free usage, unless that depends on its lines.
func assetOfFreeUsage(versions plan.Versions) (string, bool) {
	var assets []string
	for i := range versions {
		for _, m := range versions[i].Metrics {
			first := ""
			if len(m.Prices) > 0 {
				first = m.Prices[0].Asset
			}
			assets = append(assets, first)
		}
	}
	assets = slices.Compact(assets)
	return assets[0], len(assets) == 1
}
