package meter

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Member caps (personal spending limits) can start in the past. If the project has too many records to count at once,
// this file counts them in the background, newest first.

// capBacklog marks the records that a project's caps have yet to count: those from the caps' start up to the key before.
type capBacklog struct {
	project uint64
	before  bill.RecordKey
}

func (b *capBacklog) fields(f kv.Fields) kv.Fields { return f.Uint(&b.project).With(b.before.Fields) }

var capBacklogs = kv.NewTable(&schema.Tables, "usage/cap_backlog", (*capBacklog).fields,
	func(b capBacklog) schema.NodeID { return schema.NodeID(b.project) }, kv.Resident)

// IsRecounting reports whether the caps of a project have yet to count some of its records.
func IsRecounting(r kv.Reader, project uint64) bool {
	return capBacklogs.Ref(r, schema.NodeID(project)) != nil
}

// IsAnyRecounting reports whether ContinueRecount has work to do.
func IsAnyRecounting(r kv.Reader) bool {
	for range capBacklogs.All(r) {
		return true
	}
	return false
}

// ContinueRecount makes one step for the caps of one project.
func ContinueRecount(tx *command.Tx) {
	if tx.Format < capSumsFormat {
		return
	}
	for backlog := range capBacklogs.All(tx) {
		backlog.countStep(tx)
		return
	}
}

// countStep counts the newest records, and stores the backlog if any are left.
func (b capBacklog) countStep(tx *command.Tx) {
	caps := funds.Caps.Ref(tx, schema.NodeID(b.project))
	batch := NewBatch(tx)
	for r := range bill.RecordsByProject.Scan(tx, schema.NodeID(b.project), b.before, true) {
		if r.Key.End < caps.Start {
			break
		}
		if schema.StepDone(tx) {
			capBacklogs.Put(tx.Tx, b)
			return
		}
		b.before = r.Key
		s := bill.AllSeries.Ref(tx, r.Series)
		switch {
		case r.Paid || !countsForCaps(s) || !predatesPeriod(&r, caps):
		case r.Person != 0: // as in the sums
			batch.chargeRecord(caps, daily.Person(tx, r.Person), s, &batch.Versions(s.Resource, s.Plan)[r.Version-1], &r)
		default:
			batch.recountBilled(caps, s, &r)
		}
	}
	capBacklogs.Delete(tx.Tx, schema.NodeID(b.project))
}

// predatesPeriod reports whether a record was counted before the caps' period was set. Later records are added to the
// caps as they arrive.
func predatesPeriod(r *bill.Record, caps *funds.ProjectCaps) bool {
	id := r.Key.ID
	return id.Index < caps.Period.Index || id.Index == caps.Period.Index && id.Counter < caps.Period.Counter
}
