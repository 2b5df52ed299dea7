package meter

import (
	"cmp"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
)

// ShownID returns the id by which its user knows a record, or its Slurm job.
func ShownID(r *bill.Record) string {
	if !IsSlurmSource(r.Source) {
		return r.ID
	}
	return cmp.Or(r.Slurm.Task, SlurmJobOf(r.ID))
}

// noteCostChange stores a note for the project's statement with the amount by which the command has changed the cost of
// a bill, and the reason. billedIn is the month of that statement.
func (batch *Batch) noteCostChange(snapshot *billSnapshot, charges []bill.Charge, billedIn int64) {
	if batch.tx.Format < posting.NoteFormat {
		return
	}
	note := posting.Note{
		Kind: posting.CostChanged, Project: snapshot.key.Project, Month: billedIn, Resource: snapshot.ResourcePath,
		Reason: cmp.Or(batch.Reason, item.ReasonLate),
	}
	if batch.cause != nil {
		note.Reason = batch.cause.Reason
	}
	for _, r := range batch.correctedOn(snapshot.key) {
		note.Jobs = append(note.Jobs, ShownID(&r))
	}
	changes := snapshot.costChanges(charges)
	for _, of := range changes.Keys {
		note.Asset = of.asset
		note.UsageMonth = of.usageMonth
		note.Amount = changes.Sums[of]
		note.Record(batch.tx)
	}
}

type costKey struct {
	asset      string
	usageMonth int64
}

func (snapshot *billSnapshot) costChanges(current []bill.Charge) (changes schema.Tally[costKey]) {
	for _, c := range current {
		if !c.Uncharged {
			changes.Add(costKey{c.Asset, bill.UsageMonth(snapshot.key.Month, c.Late)}, c.Amount)
		}
	}
	for _, c := range snapshot.charges {
		if !c.Uncharged {
			changes.Add(costKey{c.Asset, bill.UsageMonth(snapshot.key.Month, c.Late)}, schema.Sub(nil, c.Amount))
		}
	}
	return changes
}
