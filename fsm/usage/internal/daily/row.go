package daily

import (
	"iter"
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// Key names a row. Its month is the one in which the usage is billed.
type Key struct {
	schema.BillKey
	// Version is that of the plan, and says which metrics the quantities belong to.
	Version uint32
	// Late is the month of the usage if that was closed, or 0.
	Late int64
	// Paid says that the usage is paid without a bill.
	Paid bool
	Consumer
}

// AppendKey implements kv.Key. Only the order of the bills matters, so the rest has a short encoding.
func (k Key) AppendKey(b []byte) []byte {
	b = kv.AppendUint(k.BillKey.AppendKey(b), uint64(k.Version))
	b = kv.AppendBool(kv.AppendInt(b, k.Late), k.Paid)
	b = kv.AppendUint(b, k.Person)
	return kv.AppendUint(kv.AppendUint(b, k.Label.Index), uint64(k.Label.Counter))
}

func (k Key) withoutConsumer() Key {
	k.Consumer = Consumer{}
	return k
}

// Row has the sums of one consumer, or of all, in one month.
type Row struct {
	Key   Key
	total packedSum
	days  packedDays
}

// Fields is its [kv.Layout].
func (row *Row) Fields(f kv.Fields) kv.Fields {
	k := &row.Key
	f = k.BillKey.Fields(f).Uint32(&k.Version).Int(&k.Late).Bool(&k.Paid).Uint(&k.Person)
	return k.Label.Fields(f).Bytes((*[]byte)(&row.total)).Bytes((*[]byte)(&row.days))
}

// Rows has the sums, ordered by project and month.
var Rows = kv.NewTable(&schema.Tables, "usage/daily", (*Row).Fields, func(row Row) Key { return row.Key }, 0).Filtered()

// OfProject returns a project's rows from one month until before another.
func OfProject(r kv.Reader, project uint64, from, until int64) iter.Seq[Row] {
	return Rows.Between(r, Key{BillKey: schema.FirstBillKey(project, from)}, Key{BillKey: schema.FirstBillKey(project, until)})
}

// projectRows has the sums of Rows over all consumers.
var projectRows = kv.NewTable(&schema.Tables, "usage/daily_project", (*Row).Fields, func(row Row) Key { return row.Key }, 0).Filtered()

// OfWholeProject is OfProject with the consumers added up.
func OfWholeProject(r kv.Reader, project uint64, from, until int64) iter.Seq[Row] {
	return projectRows.Between(r, Key{BillKey: schema.FirstBillKey(project, from)}, Key{BillKey: schema.FirstBillKey(project, until)})
}

// Sum is what some records add up to.
type Sum struct {
	Records uint64
	// Quantities are in the order of Metrics.
	Quantities []*big.Int
}

// Metrics returns the metrics of a plan that are added up.
func Metrics(version *plan.Version) (metrics []*plan.Metric) {
	for i := range version.Metrics {
		if version.Metrics[i].Function == plan.Sum {
			metrics = append(metrics, &version.Metrics[i])
		}
	}
	return metrics
}

// ReadTotal overwrites a sum with that of the month.
func (row *Row) ReadTotal(into *Sum) { row.total.unpack(into) }

// Days returns the start and the sum of each day that has records, newest first. A record belongs to the
// day (UTC) on which its usage ended or, if it was late, on which it arrived. Each sum overwrites the last.
func (row *Row) Days() iter.Seq2[int64, Sum] {
	return func(yield func(int64, Sum) bool) {
		var sum Sum
		for days := row.days; len(days) > 0; {
			day, packed, rest := days.cut()
			packed.unpack(&sum)
			if !yield(day*calendar.Day, sum) {
				return
			}
			days = rest
		}
	}
}
