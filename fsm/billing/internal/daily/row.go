package daily

import (
	"iter"
	"math"
	"math/big"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
)

// This file defines the rows of the daily sums. A row has a project's usage of one plan in one month, both in total and
// by day. It belongs either to a consumer (the user that the records name) or to a place (an instance and space).

// Group is what rows with the same metrics and prices share. Its month is the one in which the usage is billed.
type Group struct {
	schema.BillKey
	// Version is the position of the plan's version, which determines the metrics that the quantities belong to.
	Version uint32
	// Late is the month of the usage if that month was already closed when it was reported, and otherwise 0.
	Late int64
	// Paid says that the usage is paid without a bill.
	Paid bool
}

// Key names a row. It has either a place or a consumer, depending on the table.
type Key struct {
	Group
	// Place is a position in Places.
	Place uint32
	Consumer
}

// AppendKey implements kv.Key. Only the order of the bills matters, so the rest has a short encoding.
func (k Key) AppendKey(b []byte) []byte {
	b = kv.AppendUint(schema.MonthFirstKey(k.BillKey).AppendKey(b), uint64(k.Version))
	b = kv.AppendBool(kv.AppendInt(b, k.Late), k.Paid)
	b = kv.AppendUint(kv.AppendUint(b, uint64(k.Place)), k.Person)
	return kv.AppendUint(kv.AppendUint(b, k.Label.Index), uint64(k.Label.Counter))
}

// firstKey returns the key at which the rows of a bill begin.
func firstKey(billKey schema.MonthFirstKey) Key {
	return Key{Group: Group{BillKey: schema.BillKey(billKey)}}
}

// Row has the sums of one consumer or one place in one month.
type Row struct {
	Key   Key
	Total PackedSum
	days  packedDays
}

// Fields implements [kv.Layout]. The decoder in scan.go must agree with it.
func (row *Row) Fields(f kv.Fields) kv.Fields {
	k := &row.Key
	f = k.BillKey.Fields(f).Uint32(&k.Version).Int(&k.Late).Bool(&k.Paid)
	f = f.Uint32(&k.Place).Uint(&k.Person, &k.Label.Index).Uint32(&k.Label.Counter)
	return f.Bytes((*[]byte)(&row.Total)).Bytes((*[]byte)(&row.days))
}

// Rows has the sums of each consumer, ordered by month and project.
var Rows = kv.NewTable(&schema.Tables, "usage/daily", (*Row).Fields, func(row Row) Key { return row.Key }, 0).Filtered()

// placeRows has the same usage as Rows, by place.
var placeRows = kv.NewTable(&schema.Tables, "usage/daily_by_place", (*Row).Fields, func(row Row) Key { return row.Key }, 0).Filtered()

// OfProject returns the rows of a project's consumers from one month until before another.
func OfProject(r kv.Reader, project uint64, from, until int64) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		for month := firstMonthFrom(r, from); month < until; month = firstMonthFrom(r, month+1) {
			first, end := schema.Span{Month: month, First: project, Last: project}.Bounds()
			for row := range Rows.Between(r, firstKey(first), firstKey(end)) {
				if !yield(row) {
					return
				}
			}
		}
	}
}

// firstMonthFrom returns the first month with rows that begins at a time or later, or math.MaxInt64.
func firstMonthFrom(r kv.Reader, at int64) int64 {
	for row := range Rows.From(r, firstKey(schema.MonthFirstKey{Month: at})) {
		return row.Key.Month
	}
	return math.MaxInt64
}

// Sum is what some records add up to.
type Sum struct {
	Records uint64
	// Quantities are in the order of Metrics.
	Quantities []*big.Int
}

// Metrics returns the metrics of a plan that are added up.
func Metrics(version *priceplan.Version) (metrics []*priceplan.Metric) {
	for i := range version.Metrics {
		if version.Metrics[i].Function == priceplan.Sum {
			metrics = append(metrics, &version.Metrics[i])
		}
	}
	return metrics
}

// PackedDays returns the start and the sum of each day that has records, newest first. A record belongs to the
// day (UTC) on which its usage ended or, if it was late, on which it arrived.
func (row *Row) PackedDays() iter.Seq2[int64, PackedSum] {
	return func(yield func(int64, PackedSum) bool) {
		for days := row.days; len(days) > 0; {
			day, sum, rest := days.cut()
			if !yield(day*calendar.Day, sum) {
				return
			}
			days = rest
		}
	}
}

// Days is like PackedDays, but decodes the sums. Each Sum is valid only until the next iteration.
func (row *Row) Days() iter.Seq2[int64, Sum] {
	return func(yield func(int64, Sum) bool) {
		var sum Sum
		for day, packed := range row.PackedDays() {
			packed.unpack(&sum)
			if !yield(day, sum) {
				return
			}
		}
	}
}

// ReadTotal overwrites a sum with that of the month.
func (row *Row) ReadTotal(into *Sum) { row.Total.unpack(into) }
