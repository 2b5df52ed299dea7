package meter

import (
	"iter"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/proto/fault"
)

// A credit that loses its charges is reversed, and importing the file again does not bring it back. This file refuses
// such an undo. It checks the whole import before the first step, so that an undo never stops halfway.

// undoKeepsCreditsFormat is the first format that refuses an undo which would reverse a credit.
const undoKeepsCreditsFormat = 10

// checkCreditsKept returns a fault if undoing an import would reverse a credit or a partial refund.
func (imp *labelledImport) checkCreditsKept(tx *command.Tx) error {
	period, hasRecords := imp.period(tx)
	if !hasRecords {
		return nil
	}
	firstMonth, _ := calendar.Month(period.First)
	for _, key := range bill.CreditedMonths(tx, imp.key.resource, firstMonth) {
		rows := bill.InMonth(tx, key.Project, key.Resource, "", key.Month)
		// A removed project is never charged again, and its credits cannot be undone.
		if len(rows) == 0 || !rows[0].Exists(tx) || !imp.wouldLoseCredit(tx, rows, period) {
			continue
		}
		project, month := string(rows[0].ProjectPath), schema.MonthName(key.Month)
		return fault.Conflict.New("undoing the import would reverse a credit or partial refund of %s for %s: undo that first, and give it again after the next import",
			rows[0].ProjectPath, month).With("reason", "credit").With("project", project).With("month", month)
	}
	return nil
}

// period returns when the import's first and last records ended.
func (imp *labelledImport) period(tx *command.Tx) (period schema.TimeRange, hasRecords bool) {
	for r := range recordsByImport.Scan(tx, imp.id, nil, false) {
		period.First, hasRecords = r.Key.End, true
		break
	}
	for r := range recordsByImport.Scan(tx, imp.id, nil, true) {
		period.Last = r.Key.End
		break
	}
	return period, hasRecords
}

// wouldLoseCredit checks the bills of one project and month.
func (imp *labelledImport) wouldLoseCredit(tx *command.Tx, rows []bill.Bill, period schema.TimeRange) bool {
	leaving := func(row *bill.Bill) iter.Seq[bill.Record] { return imp.recordsAffecting(tx, row, period) }
	isAffected := func(row bill.Bill) bool {
		for range leaving(&row) {
			return true
		}
		return false
	}
	if !slices.ContainsFunc(rows, isAffected) {
		return false
	}
	var bills []*item.Bill
	for _, row := range rows {
		bills = append(bills, settle.Open(tx, &row))
	}
	return item.WouldLoseCredit(bills, func(b *item.Bill) iter.Seq[bill.Record] { return leaving(b.Row) })
}

// recordsAffecting returns the records that an undo would remove, and on which a bill may depend.
func (imp *labelledImport) recordsAffecting(tx *command.Tx, row *bill.Bill, period schema.TimeRange) iter.Seq[bill.Record] {
	_, monthEnd := calendar.Month(row.Key.Month)
	from, until := max(period.First, earliestUsage(tx, row)), min(period.Last+1, monthEnd)
	return func(yield func(bill.Record) bool) {
		for r := range bill.RecordsByProject.Scan(tx, schema.NodeID(row.Key.Project), bill.RecordKey{End: from}, false) {
			if r.Key.End >= until {
				return
			}
			isRemoved := r.Origin.ID == imp.id && tx.Time < bill.RecordKeptUntil(tx, imp.key.resource, r.Key.End)
			if isRemoved && bill.AllSeries.Ref(tx, r.Series).Plan == row.Key.Plan && !yield(r) {
				return
			}
		}
	}
}

// earliestUsage returns from when on records can affect a bill. That is before its month if it has late usage, or
// levels, which last until another record replaces them.
func earliestUsage(tx *command.Tx, row *bill.Bill) int64 {
	earliest := row.Key.Month
	for _, line := range row.LineUsages(tx, priceplan.VersionsOf(tx, row.Key.Resource, row.Key.Plan), tx.Time) {
		if line.Metric.IsContinuous() {
			return 0
		}
		earliest = min(earliest, bill.UsageMonth(row.Key.Month, line.Key.Late))
	}
	return earliest
}
