package meter

import (
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/item"
	"acquired/fsm/usage/internal/schema"
	"acquired/fsm/usage/internal/settle"
	"acquired/proto/fault"
)

// mustBePaid settles the bills that changed, and refuses when the new usage is not paid in full. An older
// debt of other funds does not matter.
func (batch *Batch) mustBePaid() error {
	if batch.tx.Format < item.Format {
		return batch.mustBePaidFormat4()
	}
	for _, key := range batch.Bills {
		row, _ := bill.Table.Get(batch.tx, key)
		if err := batch.mustPayChanges(settle.Open(batch.tx, &row), batch.counters[key]); err != nil {
			return err
		}
	}
	return nil
}

func (batch *Batch) mustPayChanges(b *item.Bill, counter *item.Counter) error {
	of, resource := b.Row.ProjectPath, b.Row.ResourcePath
	b.Trim()
	// A refusal describes the funds as they were before the settlement.
	refusals := make(map[uint32]error)
	for _, it := range b.Items {
		if counter == nil || !counter.HasChanged(it) || refusals[it.Funds] != nil {
			continue
		}
		if !b.FundsOf(it).IsCharged() {
			return fault.Insufficient.New("nobody pays for what %s uses of %s", of, resource).
				With("project", string(of)).With("resource", string(resource))
		}
		valid := batch.timelines[b.Key.ProjectPlanKey].At(min(it.Time.Last, batch.tx.Time))
		payee, _ := b.Versions.PaidTo(valid.Asset)
		valid.Payee = payee.Path
		refusals[it.Funds] = valid.Refusal(batch.tx, of, resource, schema.ClampToAmount(b.DueFrom(it.Funds)), batch.tx.Time)
	}
	_ = settle.Items(batch.tx, b, nil) // a refund that cannot move stays owed
	for _, it := range b.Items {
		if refusals[it.Funds] != nil && it.Due().Sign() > 0 {
			return refusals[it.Funds]
		}
	}
	return nil
}
