package billing

import (
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
)

// A monthly file lists a month's payments and refunds for an accounting system. This file closes the monthly files,
// which makes them final. Before that, the month's pending bills are settled, so that their payments are included.

// filesDue returns when openFiles or closeFiles next has work.
func filesDue(r kv.Reader, now int64) (nanos int64, ok bool) {
	if system.CurrentFormat(r) < posting.Format {
		return 0, false
	}
	files, started := posting.LoadFiles(r)
	if !started {
		_, hasJournal := endOfJournal(r)
		return now + 1, hasJournal
	}
	if files.IsOpening() {
		return now + 1, true
	}
	return max(now, schema.ClosesAt(r, files.FirstOpen)) + 1, true
}

// closeFiles closes the files of the months that have closed, each after its bills have been settled.
// It goes month by month, because settling a gauge's bill creates that of the next month.
func closeFiles(tx *command.Tx) {
	if tx.Format < posting.Format {
		return
	}
	files := loadOrStartFiles(tx)
	for !schema.StepDone(tx) && mayCloseFile(tx, files.FirstOpen) {
		if files.Closing.Began == 0 {
			files.Closing.Began = tx.Time
		}
		if settleForClosing(tx, files.FirstOpen, &files.Closing) && files.SupplyCostCodes(tx) {
			_, files.FirstOpen = calendar.Month(files.FirstOpen)
			files.Closing = posting.Closing{}
		}
		files.Store(tx)
	}
}

// mayCloseFile reports whether a month has closed for usage, and no other domain still has to charge for it.
func mayCloseFile(tx *command.Tx, month int64) bool {
	_, end := calendar.Month(month)
	if tx.Time <= end || tx.Time <= schema.ClosesAt(tx, month) {
		return false
	}
	hasChargesDue := func(h command.Hooks) bool { return h.HasChargesDue != nil && h.HasChargesDue(tx, end) }
	return !slices.ContainsFunc(tx.Hooks, hasChargesDue)
}

// settleForClosing settles the next batch of a month's pending bills, and reports whether none is left. It reads the
// queue only up to a day after the closing began. A bill is never scheduled more than a day ahead, so a bill that is
// scheduled later than that has been settled since the closing began.
func settleForClosing(tx *command.Tx, month int64, closing *posting.Closing) (done bool) {
	last := bill.Scheduled{When: closing.When, Bill: closing.Bill}
	var next []bill.Scheduled
	for scheduled := range bill.SettlementQueue.Between(tx, last, bill.Scheduled{When: closing.Began + calendar.Day}) {
		if scheduled != last {
			next = append(next, scheduled)
		}
		if len(next) == bill.MaxSettledPerEntry {
			break
		}
	}
	for _, scheduled := range next {
		if scheduled.Bill.Month == month {
			tx.Caller = command.Caller{Principal: command.System}
			tx.Command = "usage.settle"
			tx.RequestID = ""
			b, _ := bill.Table.Get(tx, scheduled.Bill)
			settle.One(tx, &b)
		}
		closing.When, closing.Bill = scheduled.When, scheduled.Bill
		if schema.StepDone(tx) {
			break
		}
	}
	return len(next) == 0
}
