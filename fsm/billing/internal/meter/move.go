package meter

import (
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// This file moves records to another project: it removes them, and counts them again in a series of that project. A
// series is the usage of a plan with one set of labels, including the project.

// Remove deletes counted records with their effects, and keeps nothing of them, unlike voiding.
func (batch *Batch) Remove(list []bill.Record) error {
	list = batch.prepareRemoval(list)
	for _, r := range list {
		bill.Records.Delete(batch.tx.Tx, r.Key)
		if r.Fingerprint != [16]byte{} {
			fingerprints.Delete(batch.tx.Tx, bill.SeenKey{Resource: r.Seen.Resource, Hash: r.Fingerprint})
		}
	}
	return batch.uncount(list)
}

// CountAgain counts a removed record in another series of the same plan.
func (batch *Batch) CountAgain(s bill.Series, r bill.Record) {
	s.ID = s.SeriesNames.Hash()
	r.Key.ID = batch.tx.NewID()
	r.Project = s.Project
	r.Series = s.ID
	r.Part = 0
	if r.Fingerprint != [16]byte{} {
		fingerprints.Insert(batch.tx.Tx, fingerprint{bill.SeenKey{Resource: r.Seen.Resource, Hash: r.Fingerprint}, r.Key})
	}
	batch.WatchBill(&s, r.BillMonth())
	if batch.tx.Format >= item.Format {
		batch.saveClosed(&s, r.BillMonth())
	}
	batch.applyRecord(&s, &batch.Versions(s.Resource, s.Plan)[r.Version-1], &r)
}

// CheckMovable returns why a record cannot be moved to a project, or nil.
func (batch *Batch) CheckMovable(r *bill.Record, target *tree.Node) error {
	s := bill.AllSeries.Ref(batch.tx, r.Series)
	versions := batch.Versions(s.Resource, s.Plan)
	version := &versions[r.Version-1]
	inTarget := &SubmittedRecord{Project: target.Path, Resource: s.ResourcePath, Plan: s.Plan, Start: r.Start, End: r.Key.End}
	moved := *r
	moved.Month = batch.MonthAfterMove(s.MovedTo(target), r)
	switch {
	case batch.tx.Time >= bill.RecordKeptUntil(batch.tx, s.Resource, r.Key.End):
		return fault.Conflict.New("run %s is too old to be moved: the records of %s are no longer kept", r.ID, schema.MonthName(r.Key.End))
	case slices.ContainsFunc(version.Metrics, func(m priceplan.Metric) bool { return m.IsContinuous() }):
		return fault.Conflict.New("run %s cannot be moved, because the plan %s has a gauge or an interval: void it, and submit a corrected record", r.ID, s.Plan)
	case version.FailWithoutPrice && !priceplan.IsUncharged(s.Plan) && batch.lacksPrice(target.NodeID, inTarget, versions, version):
		return fault.Conflict.New("run %s cannot be moved: the plan %s has no price in the asset that %s pays in", r.ID, s.Plan, target.Path)
	case !priceplan.IsUncharged(s.Plan) && !batch.hasFundsFor(s.MovedTo(target), &moved) && batch.isCharged(s, r):
		return fault.Conflict.New("run %s cannot be moved: %s had no funds for %s when it ran, so it would be free. Give the project funds that start by %s, or refund the job",
			r.ID, target.Path, s.ResourcePath, calendar.Format(r.Key.End)[:10])
	}
	return nil
}

// MonthAfterMove returns the month in which a record is billed in its new series, or 0 for its own. A closed
// month is corrected, so that its funds and its budget apply. If the project had no funds yet, the record
// is billed in the first open month, because a move must not make a job free.
func (batch *Batch) MonthAfterMove(to *bill.Series, r *bill.Record) int64 {
	if month, _ := calendar.Month(r.Key.End); month >= batch.open || priceplan.IsUncharged(to.Plan) {
		return 0
	}
	if batch.tx.Format >= item.Format && batch.timelineOf(to).During(r.Used()).Asset != "" {
		return 0
	}
	return batch.open
}

// hasFundsFor reports whether a record would cost money in a series, even if that stays due.
func (batch *Batch) hasFundsFor(s *bill.Series, r *bill.Record) bool {
	funds, _ := bill.FundsOfRecord(batch.timelineOf(s), r)
	return funds.IsCharged()
}

// isCharged reports whether a counted record costs money, either under the funds stored when it was counted or under the
// funds that are now valid for its time.
func (batch *Batch) isCharged(s *bill.Series, r *bill.Record) bool {
	if batch.tx.Format < item.Format {
		return batch.isChargedFormat4(s, r)
	}
	return batch.counterOf(s, r.BillMonth()).IsCharged(r) || batch.hasFundsFor(s, r)
}
