package daily

import (
	"iter"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Exception marks a series (the records with the same instance and labels) for which the daily sums are not enough, so
// that readers must also read the series' own totals for the month.
// There are three reasons:
//
//   - Its records were voided or moved. A report still lists the consumer or place, with a quantity of 0.
//   - It was corrected after the month had closed. A statement divides the bill as it did before.
//   - It is billed with a queue as its instance. A statement attributes that to nobody.
//
// An exception whose reason has passed does no harm.
type Exception struct {
	Bill   schema.BillKey
	Series bill.SeriesID
}

func (e *Exception) fields(f kv.Fields) kv.Fields { return e.Bill.Fields(f).Array(e.Series[:]) }

// AppendKey implements kv.Key.
func (e Exception) AppendKey(b []byte) []byte {
	return e.Series.AppendKey(schema.MonthFirstKey(e.Bill).AppendKey(b))
}

var exceptions = kv.NewTable(&schema.Tables, "usage/daily_exception", (*Exception).fields, func(e Exception) Exception { return e }, 0)

// AddException stores an exception, from Format on.
func AddException(tx *command.Tx, s *bill.Series, month int64) {
	if tx.Format >= Format {
		storeUsedPlan(tx, s)
		exceptions.Put(tx.Tx, Exception{schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}, s.ID})
	}
}

// Exceptions returns the exceptions of one month for a range of projects.
func Exceptions(r kv.Reader, span schema.Span) iter.Seq[Exception] {
	from, until := span.Bounds()
	return exceptions.Between(r, Exception{Bill: schema.BillKey(from)}, Exception{Bill: schema.BillKey(until)})
}
