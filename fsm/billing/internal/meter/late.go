package meter

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
)

// A record is late if its month has closed. It still joins the bill of its own month, so that it gets the same funds,
// budget and rounding as if it had arrived in time. Like a void, it is shown as a correction on the first open bill.

// admitLate reports whether a record of a closed month can be counted.
func (batch *Batch) admitLate(s *bill.Series, version *priceplan.Version, r *bill.Record, options CountOptions) bool {
	// A record of a gauge is admitted without IntoOpen, because the level that it sets continues into the open months.
	hasGauges := batch.tx.Format >= 3 && !options.paid && len(version.Gauges()) > 0
	isAdmitted := (options.IntoOpen || hasGauges) && batch.tx.Time < bill.RecordKeptUntil(batch.tx, s.Resource, r.Key.End)
	if batch.tx.Format < bill.OwnMonthFormat {
		r.Month, r.Backdated = batch.open, hasGauges
		isAdmitted = isAdmitted && !hasIntervals(version, r)
	}
	switch {
	case isAdmitted:
	// A rejected stop record still stops the gauges. Stopping them again on a retry does no harm.
	case hasGauges && !version.IsRunning(r.Quantities):
		batch.setGauges(s, version, r.Quantities, r.Key.End)
	case batch.tx.Format < 3 && !options.paid:
		batch.runOn(s, batch.Versions(s.Resource, s.Plan), version, r.Quantities, r.Key.End)
	}
	return isAdmitted
}

// isLate reports whether a record corrects the closed bill of its own month.
func (batch *Batch) isLate(s *bill.Series, r *bill.Record) bool {
	month := r.BillMonth()
	return batch.tx.Format >= bill.OwnMonthFormat && month < batch.open && batch.hasItems(s) && !batch.rewritesMonth(month)
}

// saveBeforeLateRecord saves what a late record is about to change of a closed statement. SetGauge does so for gauges.
func (batch *Batch) saveBeforeLateRecord(s *bill.Series, version *priceplan.Version, r *bill.Record) {
	month := r.BillMonth()
	for i := range version.Metrics {
		m := &version.Metrics[i]
		if m.Function == priceplan.Gauge {
			continue
		}
		batch.WatchBill(s, month)
		batch.saveClosed(s, month)
		if m.Function != priceplan.Maximum {
			continue
		}
		// The record may take the instance's maximum over from another person.
		instance, _ := bill.Adjustments.Get(batch.tx, adjustmentOf(s, TotalIn(s, m, month, 0), s.InstanceHash()))
		for _, id := range instance.Series {
			batch.saveClosed(bill.AllSeries.Ref(batch.tx, id), month)
		}
	}
}

// freeWarning returns a warning if nobody will pay for a late record that was sent to be billed.
func (batch *Batch) freeWarning(s *bill.Series, r *bill.Record, options CountOptions) string {
	if !options.IntoOpen || !batch.isLate(s, r) || batch.isCharged(s, r) {
		return ""
	}
	version := &batch.Versions(s.Resource, s.Plan)[r.Version-1]
	if !r.JoinsPart(version) { // a level is paid by the funds of the time for which it lasts
		return ""
	}
	return "it is free, because its project had no funds yet in " + schema.MonthName(r.Key.End) + ": to charge it, backdate funds and run acquired usage reassign"
}

// Finish books the corrections that late records have made. It must be called once, after the last record.
func (batch *Batch) Finish() error {
	if err := batch.Recount(batch.Stale); err != nil {
		return err
	}
	batch.BookCorrections()
	return nil
}
