package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/acl/past"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/tenure"
)

// This file decides which person a usage record belongs to. The record names its consumer by a path or a Unix name, and
// names can pass from one person to another. The record belongs to whoever held the name when the usage began, however
// late it arrives. Each period in which someone held the name (a tenure.Period) gets separate series, so that no total
// mixes two people. NodeID is a principal's unique id.

// attribution is what a batch knows about the persons of its records. A Ref without a NodeID is nobody.
type attribution struct {
	// periods caches the period in which each name was last used, and byName its holder.
	periods map[string]tenure.Period
	byName  map[bill.HeldName]tree.Ref
	// byRecord takes precedence, so that a record that is counted again does not pass to a later holder of the name.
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
	person, found := a.byRecord[r.Seen]
	if found || s.Consumer == "" {
		return person
	}
	person, found = a.byName[s.HeldName()]
	if found {
		return person
	}
	if a.byName == nil {
		a.byName = make(map[bill.HeldName]tree.Ref)
	}
	person = consumerOf(tx, s.HeldName(), r.Key.ID)
	a.byName[s.HeldName()] = person
	return person
}

// identifySeries sets the id of a new record's series, with the period of its consumer.
func (batch *Batch) identifySeries(series *bill.Series, s *SubmittedRecord, key bill.SeenKey, version *priceplan.Version, quantities []*big.Int) {
	if batch.tx.Format < tenure.Format || s.Consumer == "" {
		series.ID = series.Hash()
		return
	}
	at := tenure.ReportedTime(s.Start)
	if !daily.HasSums(version) { // a level applies from the record's end
		at = tenure.ReportedTime(s.End)
	}
	period := batch.attribution.periodOf(batch.tx, s.Consumer, key, at)
	levelsBefore := quantities[len(version.Metrics):]
	if slices.ContainsFunc(levelsBefore, func(q *big.Int) bool { return q.Sign() != 0 }) {
		period = periodOfStart(batch.tx, series.SeriesNames, period)
	}
	series.Since = period.Since
	series.ID = series.Hash()
	if period.Pseudonym != "" {
		batch.attribution.assign(key, period.Holder)
		series.EraseConsumer(period.Pseudonym)
	}
}

// periodOf returns the period of a name at a time. If the record's person is known, it prefers a period of theirs.
func (a *attribution) periodOf(tx *command.Tx, name string, key bill.SeenKey, at int64) tenure.Period {
	period, isCached := a.periods[name]
	if !isCached || !period.Contains(at) {
		if a.periods == nil {
			a.periods = make(map[string]tenure.Period)
		}
		period = tenure.At(tx, name, at)
		a.periods[name] = period
	}
	// If the name has changed hands and someone else held it at that time, use the known person's latest period.
	person := a.byRecord[key].NodeID
	hasChangedHands := period.Since != 0 || !period.IsPresent()
	if person == 0 || !hasChangedHands || period.Holder.NodeID == person {
		return period
	}
	if presentHolder(tx, name).NodeID == person {
		return tenure.Present(tx, name)
	}
	if last, ok := tenure.LastOf(tx, name, person); ok {
		return last
	}
	return period
}

// periodOfStart returns the latest period of the name, up to own, for which the series exists, or own if there is none.
// This keeps a record that changes or stops an interval in the series that started the interval.
func periodOfStart(r kv.Reader, names bill.SeriesNames, own tenure.Period) tenure.Period {
	for period := own; own.Since != 0; period = tenure.At(r, names.Consumer, period.Since-1) {
		names.Since = period.Since
		if bill.AllSeries.Ref(r, names.Hash()) != nil {
			return period
		}
		if period.Since == 0 {
			break
		}
	}
	return own
}

// consumerOf returns the principal that a consumer names by path or Unix name, or a zero Ref. If the principal was
// created after the record was counted, it merely has the same name, and is returned with a zero NodeID.
func consumerOf(tx *command.Tx, consumer bill.HeldName, counted command.ID) tree.Ref {
	var period tenure.Period
	if tx.Format >= tenure.Format {
		period = tenure.At(tx, consumer.Name, consumer.Since)
	}
	var person tree.Ref
	switch {
	case period.IsPresent():
		person = presentHolder(tx, consumer.Name)
	case !period.IsImplied:
		person = period.Holder
		if n := past.Find(tx, person); n != nil {
			person.Path = n.Path
		}
	}
	if tree.IndexOfBirth(person.NodeID) > counted.Index {
		person.NodeID = 0
	}
	return person
}

// presentHolder returns the principal that has a path or Unix name now. It ignores logins that are only implied, because
// only a Unix name makes usage count against a member cap.
func presentHolder(r kv.Reader, name string) tree.Ref {
	p := path.Path(name)
	if !tenure.IsPath(name) {
		p = identity.ByUnixName(r, name)
	}
	if p == "" || !identity.IsPrincipal(tree.Find(r, p)) {
		return tree.Ref{}
	}
	return tree.RefTo(r, p)
}

// memberOf returns the person against whose cap a record counts.
func memberOf(tx *command.Tx, s *bill.Series, r *bill.Record) tree.Ref {
	if r.Person != 0 {
		return daily.Person(tx, r.Person)
	}
	return consumerOf(tx, s.HeldName(), r.Key.ID)
}
