package daily

import (
	"iter"
	"math/big"

	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

var incompleteBills = kv.NewTable(&schema.Tables, "usage/daily_incomplete", (*schema.BillKey).Fields,
	func(key schema.BillKey) schema.MonthFirstKey { return schema.MonthFirstKey(key) }, 0)

// IncompleteBills returns the bills whose sums must not be used, because records had expired before the backfill.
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

// differsFromSums reports whether a line is that of a sum, and the rows have another quantity.
func differsFromSums(r kv.Reader, l *bill.Line) bool {
	versions := plan.VersionsOf(r, l.Key.Resource, l.Key.Plan)
	_, metric := versions.Revision(l.Key.Metric, l.Key.Revision)
	if metric.Function != plan.Sum {
		return false
	}
	from := firstKey(schema.MonthFirstKey(billOf(l)))
	until := from
	until.Plan += "\x01" // which is before all other names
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
