package daily

import (
	"bytes"
	"cmp"
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
)

// Verifier recomputes the daily sums from the usage records, to check the stored sums. The zero value is ready to use.
type Verifier struct{ rows map[rowID]Row }

// Add adds a counted record, unless it still waits for the backfill.
func (v *Verifier) Add(r kv.Reader, s *bill.Series, version *priceplan.Version, record *bill.Record) {
	if !HasSums(version) || !Has(r, record.Key) {
		return
	}
	if v.rows == nil {
		v.rows = make(map[rowID]Row)
	}
	for _, id := range rowsOf(r, s, record) {
		row := v.rows[id]
		row.apply(changeOf(version, record, new(big.Int)))
		v.rows[id] = row
	}
}

// Compare calls report for each stored row that differs from the recomputed row. It skips the months for which isKept
// reports that the records have expired. show converts a consumer's name to the form that a finding may show.
func (v *Verifier) Compare(r kv.Reader, isKept func(resource uint64, month, late int64) bool,
	show func(string) string, report func(format string, args ...any)) {
	compare := func(table *kv.Table[Key, Row], stored *Row, unnamed string) {
		key := stored.Key
		want := v.rows[rowID{table, key}]
		delete(v.rows, rowID{table, key})
		isSame := bytes.Equal(stored.Total, want.Total) && bytes.Equal(stored.days, want.days)
		if isSame || !isKept(key.Resource, key.Month, key.Late) {
			return
		}
		var has, wanted Sum
		stored.ReadTotal(&has)
		want.ReadTotal(&wanted)
		report("the daily sums of plan %s for %s in %s do not match the records: the sums show %v from %d records, but recounting gives %v from %d",
			key.Plan, cmp.Or(show(key.Name(r)), unnamed), schema.MonthName(key.Month),
			has.Quantities, has.Records, wanted.Quantities, wanted.Records)
	}
	for stored := range Rows.All(r) {
		compare(Rows, &stored, "no consumer")
	}
	for stored := range placeRows.All(r) {
		compare(placeRows, &stored, "all consumers")
	}
	if len(v.rows) > 0 {
		report("%d rows of daily sums are missing", len(v.rows))
	}
	if system.CurrentFormat(r) >= Format && !IsBackfilling(r) {
		compareLines(r, report)
	}
}

// compareLines compares the daily sums with the lines of the bills. This also works for months whose records have
// expired.
func compareLines(r kv.Reader, report func(format string, args ...any)) {
	for l := range bill.Lines.All(r) {
		if differsFromSums(r, &l) && !IsIncomplete(r, billOf(&l)) {
			report("the daily sums of metric %s of plan %s in %s do not match the bill line of %s",
				l.Key.Metric, l.Key.Plan, schema.MonthName(l.Key.Month), l.ProjectPath)
		}
	}
}
