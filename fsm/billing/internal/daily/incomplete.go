package daily

import (
	"iter"
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

var incompleteBills = kv.NewTable(&schema.Tables, "usage/daily_incomplete", (*schema.BillKey).Fields,
	func(key schema.BillKey) schema.MonthFirstKey { return schema.MonthFirstKey(key) }, 0)

// IncompleteBills returns the bills whose daily sums must not be used, because some of their records had been deleted
// before the upgrade could add them to the sums.
func IncompleteBills(r kv.Reader, span schema.Span) iter.Seq[schema.BillKey] {
	from, until := span.Bounds()
	return incompleteBills.Between(r, from, until)
}

// IsIncomplete reports whether a bill is one of IncompleteBills.
func IsIncomplete(r kv.Reader, key schema.BillKey) bool {
	return incompleteBills.Ref(r, schema.MonthFirstKey(key)) != nil
}

func billOf(l *bill.Line) schema.BillKey {
	return schema.BillKey{Month: l.Key.Month, ProjectPlanKey: l.Key.ProjectPlanKey}
}

// differsFromSums reports whether the quantity of a bill's line differs from the quantity that the daily sums add up
// to. It returns false unless the line's metric is a sum, because the daily sums cover no other metrics.
func differsFromSums(r kv.Reader, l *bill.Line) bool {
	versions := priceplan.VersionsOf(r, l.Key.Resource, l.Key.Plan)
	_, metric := versions.Revision(l.Key.Metric, l.Key.Revision)
	if metric.Function != priceplan.Sum {
		return false
	}
	from := firstKey(schema.MonthFirstKey(billOf(l)))
	until := from
	// The bound comes before every later plan name, so the scan reads only this plan.
	until.Plan += "\x01"
	var tally Tally
	for row := range placeRows.Between(r, from, until) {
		if row.Key.Late != l.Key.Late || row.Key.Paid != l.Key.Paid {
			continue
		}
		for i, m := range Metrics(&versions[row.Key.Version-1]) {
			if m.Name == l.Key.Metric && m.Revision == l.Key.Revision {
				tally.Add(row.Total, i)
			}
		}
	}
	return tally.Quantity(new(big.Int)).Cmp(l.Quantity) != 0
}
