package billing

import (
	"acquired/fsm/billing/internal/admin"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/convert"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/sale"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Due returns the log time at which Expire next has work.
func Due(r kv.Reader, now int64) (nanos int64, ok bool) {
	// Work that is already under way continues at once. Otherwise the earliest scheduled time counts.
	if convert.IsUnderWay(r) || funds.HasShortages(r) {
		return now + 1, true
	}
	for range bill.Repricings.All(r) {
		return now + 1, true
	}
	if daily.IsBackfilling(r) || meter.IsAnyRecounting(r) {
		return now + 1, true
	}
	for scheduled := range bill.SettlementQueue.All(r) {
		nanos, ok = scheduled.When, true
		break
	}
	if d, found := funds.FirstAllocationDue(r); found && (!ok || d.When < nanos) {
		nanos, ok = d.When, true
	}
	if at, found := sale.Due(r); found && (!ok || at < nanos) {
		nanos, ok = at, true
	}
	if at, found := filesDue(r, now); found && (!ok || at < nanos) {
		nanos, ok = at, true
	}
	for _, table := range meter.RecordTables {
		for old := range table.All(r) {
			if until := bill.RecordKeptUntil(r, old.Seen.Resource, old.Key.End); !ok || until < nanos {
				nanos, ok = until, true
			}
			break
		}
	}
	return nanos, ok
}

// Expire settles bills, ends sales and allocations, continues a price correction and deletes old records.
// It always returns true, because callers need not wait for this work. Whatever does not fit in one log
// entry continues with the next.
func Expire(tx *command.Tx) (all bool) {
	funds.AnnounceShortages(tx)
	isConverted := convert.Continue(tx)
	// From format 4, allocations are updated first, because a renewal must exist before a bill looks for its funds.
	if tx.Format >= 4 {
		admin.ExpireAllocations(tx)
	}
	sale.Expire(tx)
	var dueBills []bill.Scheduled
	for scheduled := range bill.SettlementQueue.All(tx) {
		if scheduled.When > tx.Time || len(dueBills) == bill.MaxSettledPerEntry {
			break
		}
		dueBills = append(dueBills, scheduled)
	}
	if len(dueBills) > 0 {
		tx.Caller = command.Caller{Principal: command.System}
		tx.Command = "usage.settle"
		tx.RequestID = ""
	}
	for _, scheduled := range dueBills {
		if schema.StepDone(tx) {
			break
		}
		b, _ := bill.Table.Get(tx, scheduled.Bill)
		settle.One(tx, &b)
	}
	if tx.Format < 4 {
		admin.ExpireAllocations(tx)
	}
	closeFiles(tx)
	openFiles(tx)
	if tx.Format >= schema.ShortStepFormat && schema.StepDone(tx) {
		return true
	}
	meter.ContinueRepricing(tx)
	meter.ContinueRecount(tx)
	// No record is deleted until the upgrade has added it to the daily sums, and converted its bill to items.
	if meter.BackfillDailySums(tx) && isConverted {
		meter.DeleteExpiredRecords(tx)
	}
	return true
}
