package meter

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	"acquired/fsm/tree"
)

// The daily sums add up usage by day, person and instance for reports. This file updates them when records are counted
// or removed, and backfills them with the records of earlier formats.

// addToDailySums also sets the record's person, so it must be called before the record is stored.
func (batch *Batch) addToDailySums(s *bill.Series, version *priceplan.Version, r *bill.Record) {
	if batch.tx.Format < daily.Format {
		return
	}
	batch.sums.Start(batch.tx, r.Key.ID)
	if daily.HasSums(version) {
		batch.sums.Add(batch.tx, s, version, r, batch.attribution.personOf(batch.tx, s, r))
	}
}

// subtractFromDailySums takes a removed record out of the sums. It must be called before uncountForCap, which deletes
// the row that may identify the record's person.
func (batch *Batch) subtractFromDailySums(r *bill.Record) {
	if batch.tx.Format < daily.Format {
		return
	}
	s := bill.AllSeries.Ref(batch.tx, r.Series)
	version := &batch.Versions(s.Resource, s.Plan)[r.Version-1]
	if !daily.HasSums(version) {
		return
	}
	if !daily.Has(batch.tx, r.Key) {
		batch.attribution.assign(r.Seen, personOfOldRecord(batch.tx, s, r))
		return
	}
	batch.attribution.assign(r.Seen, tree.Ref{NodeID: r.Person}) // the person's path is already stored
	batch.sums.Subtract(batch.tx, s, version, r)
}

// isBackfilled reports whether the sums and the indexes have all counted records.
func isBackfilled(r kv.Reader) bool {
	return system.CurrentFormat(r) >= daily.Format && !daily.IsBackfilling(r)
}

// BackfillDailySums adds some records of earlier formats to the sums and the indexes, and reports whether none is left.
func BackfillDailySums(tx *command.Tx) (done bool) {
	if tx.Format < daily.Format || !daily.IsBackfilling(tx) {
		return true
	}
	batch := NewBatch(tx)
	add := func(r *bill.Record) {
		noteSource(tx, r)
		s := bill.AllSeries.Ref(tx, r.Series)
		if s == nil { // the record counted for no metric
			return
		}
		version := &batch.Versions(s.Resource, s.Plan)[r.Version-1]
		if daily.HasSums(version) {
			batch.sums.Add(tx, s, version, r, personOfOldRecord(tx, s, r))
		}
		batch.markSlurmRun(s, r)
		if r.Person != 0 || r.Slurm.Grouped {
			bill.Records.Put(tx.Tx, *r)
		}
	}
	check := func(t *bill.Total) {
		if t.Quantity.Sign() != 0 && closedSeries.Ref(tx, seriesMonthKey{t.Key.Series, t.Key.Month}) == nil {
			return
		}
		if s := bill.AllSeries.Ref(tx, t.Key.Series); s != nil {
			daily.AddException(tx, s, t.Key.Month)
		}
	}
	return daily.Backfill(tx, add, check)
}

// personOfOldRecord returns the person of a record from before daily.Format. It prefers the person that a member cap or
// a payment has stored. Otherwise it returns the first recorded holder of the consumer's name, unless that person is
// known to have received the name after the record was counted.
func personOfOldRecord(tx *command.Tx, s *bill.Series, record *bill.Record) tree.Ref {
	if s.Consumer == "" {
		return tree.Ref{}
	}
	if capped, ok := cappedRecords.Get(tx, record.Key); ok {
		return capped.person
	}
	if charge := ChargeOf(tx, record); charge.Item.Purchase != "" {
		if captures := funds.CapturesOf(tx, charge.Item.Purchase); len(captures) > 0 {
			return captures[0].Purpose.Person
		}
	}
	person := consumerOf(tx, s.HeldName(), record.Key.ID)
	if string(person.Path) == s.Consumer && person.LastRenamed(tx) > record.Key.ID.Index {
		return tree.Ref{}
	}
	return person
}

// ChargeOf returns how a record was paid without a bill, or the zero value.
func ChargeOf(r kv.Reader, record *bill.Record) PaidCharge {
	if !record.Paid {
		return PaidCharge{}
	}
	charge, _ := recordCharges.Get(r, record.Seen)
	return charge.PaidCharge
}
