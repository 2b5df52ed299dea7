package daily

import (
	"bytes"
	"cmp"

	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// Verifier computes the sums again from records. Its zero value has none.
type Verifier struct{ rows map[Key]Row }

// Add adds a counted record, unless it still waits for the backfill.
func (v *Verifier) Add(r kv.Reader, s *bill.Series, version *plan.Version, record *bill.Record) {
	if !HasSums(version) || !Has(r, record.Key) {
		return
	}
	if v.rows == nil {
		v.rows = make(map[Key]Row)
	}
	consumer, _ := findConsumer(r, s, record)
	key := keyOf(s, record, consumer)
	row := v.rows[key]
	row.apply(version, record, false)
	v.rows[key] = row
}

// Compare reports the stored rows that differ, in the months whose records are kept. A finding names a
// consumer as show returns it.
func (v *Verifier) Compare(r kv.Reader, isKept func(resource uint64, month, late int64) bool, show func(string) string, report func(format string, args ...any)) {
	for stored := range Rows.All(r) {
		key := stored.Key
		want := v.rows[key]
		delete(v.rows, key)
		isSame := bytes.Equal(stored.total, want.total) && bytes.Equal(stored.days, want.days)
		if isSame || !isKept(key.Resource, key.Month, key.Late) {
			continue
		}
		has, wanted := stored.Total(), want.Total()
		report("the daily sums of plan %s for %s in %s differ from the records: they have %v in %d records, and the records have %v in %d",
			key.Plan, cmp.Or(show(key.Name(r)), "no consumer"), schema.MonthName(key.Month), has.Quantities, has.Records, wanted.Quantities, wanted.Records)
	}
	if len(v.rows) > 0 {
		report("%d rows of daily sums are missing", len(v.rows))
	}
}
