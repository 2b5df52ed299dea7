package meter

import (
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/daily"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
)

// This file decides which person a record belongs to, and keeps the daily sums in step with the records.

// attribution is what a batch knows about the persons of its records. A Ref without a Born is nobody.
type attribution struct {
	// byName caches whom each consumer names now.
	byName map[string]tree.Ref
	// byRecord takes precedence, so that a record that is counted again does not pass to a namesake.
	byRecord map[bill.SeenKey]tree.Ref
}

// assign fixes the person of a record that is about to be counted.
func (a *attribution) assign(record bill.SeenKey, person tree.Ref) {
	if a.byRecord == nil {
		a.byRecord = make(map[bill.SeenKey]tree.Ref)
	}
	a.byRecord[record] = person
}

// personOf returns the person of a record that is being counted.
func (a *attribution) personOf(tx *command.Tx, s *bill.Series, r *bill.Record) tree.Ref {
	person, known := a.byRecord[r.Seen]
	if known || s.Consumer == "" {
		return person
	}
	person, known = a.byName[s.Consumer]
	if known {
		return person
	}
	if a.byName == nil {
		a.byName = make(map[string]tree.Ref)
	}
	person = consumerOf(tx, s.Consumer, r.Key.ID)
	a.byName[s.Consumer] = person
	return person
}

// PresentHolder returns the principal that has a path or a Unix name now, or a zero Ref.
func PresentHolder(v *command.Reading, consumer string) tree.Ref {
	return consumerOf(v, consumer, command.ID{Index: v.Index})
}

// addToDailySums also sets the record's person, so it must be called before the record is stored.
func (batch *Batch) addToDailySums(s *bill.Series, version *plan.Version, r *bill.Record) {
	if batch.tx.Format < daily.Format {
		return
	}
	batch.sums.Start(batch.tx, r.Key.ID)
	if daily.HasSums(version) {
		batch.sums.Add(batch.tx, s, version, r, batch.attribution.personOf(batch.tx, s, r))
	}
}

// subtractFromDailySums must be called before uncountForCap, which deletes what a cap knows of the person.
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
	batch.attribution.assign(r.Seen, tree.Ref{Born: r.Person}) // her path is already stored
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

// personOfOldRecord returns the person of a record from before daily.Format. A cap or a payment may have
// noted her. Otherwise it is whoever has the name now, unless she is known to have got it later.
func personOfOldRecord(r kv.Reader, s *bill.Series, record *bill.Record) tree.Ref {
	if s.Consumer == "" {
		return tree.Ref{}
	}
	if capped, ok := cappedRecords.Get(r, record.Key); ok {
		return capped.person
	}
	if charge := ChargeOf(r, record); charge.Item.Purchase != "" {
		if captures := funds.CapturesOf(r, charge.Item.Purchase); len(captures) > 0 {
			return captures[0].Purpose.Person
		}
	}
	person := consumerOf(r, s.Consumer, record.Key.ID)
	if strings.HasPrefix(s.Consumer, "/") && person.LastRenamed(r) > record.Key.ID.Index {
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
