package meter

import (
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/project/admission"
	"acquired/proto/fault"
)

// This file pays for records within the command that submits them (only_if_funded, and one-time fees). It settles the
// records' bills, and refuses the command if their funds leave a debt. An item is a bill's usage with the same days and
// funds, and the last stretch is the item in which gauges are currently accruing.

// payOrRefuse checks that the new usage is allowed, settles its bills, and returns an error unless it is paid in full.
// Older debts that belong to other funds are ignored.
func (batch *Batch) payOrRefuse() error {
	if batch.tx.Format < item.Format {
		return batch.mustBePaidFormat4()
	}
	if err := batch.admitRecords(); err != nil {
		return err
	}
	// A repeated record, or one that raises no maximum, has not changed its bill.
	bills := slices.Clone(batch.Bills)
	records := make(map[schema.BillKey][]recordToPay)
	for _, r := range batch.toPay {
		key := schema.BillKey{Month: r.BillMonth(), ProjectPlanKey: r.series.PlanKey()}
		if !batch.billed[key] && records[key] == nil {
			bills = append(bills, key)
		}
		records[key] = append(records[key], r)
		batch.timelineOf(r.series) // for the refusal
	}
	for _, key := range bills {
		row, exists := bill.Table.Get(batch.tx, key)
		if !exists {
			continue
		}
		if err := batch.payChangesOrRefuse(settle.Open(batch.tx, &row), records[key]); err != nil {
			return err
		}
	}
	return nil
}

// repeatedItems returns the items of the records that an earlier command has counted, and whether one of
// those records sets a level, which accrues in the last stretch.
func repeatedItems(b *item.Bill, records []recordToPay) (keys map[item.Key]bool, setsLevel bool) {
	keys = make(map[item.Key]bool)
	for _, r := range records {
		if !r.Prepaid {
			keys[b.KeyOf(&r.Record)] = true
			setsLevel = setsLevel || b.Versions[r.Version-1].IsRunning(r.Quantities)
		}
	}
	return keys, setsLevel
}

// payChangesOrRefuse settles a bill. It returns an error if the funds of the new or repeated records leave a debt.
func (batch *Batch) payChangesOrRefuse(b *item.Bill, records []recordToPay) error {
	projectPath, resource := b.Row.ProjectPath, b.Row.ResourcePath
	b.Trim()
	counter := batch.counters[b.Key]
	repeated, repeatsLevel := repeatedItems(b, records)
	// A refusal describes the funds as they were before the settlement.
	refusals := make(map[uint32]error)
	for _, it := range b.Items {
		isLastStretch := it.Key.Kind == item.Accrued && it.Key.Serial == uint32(len(b.Stretches)-1)
		isRepeated := repeated[it.Key] || repeatsLevel && isLastStretch
		if isRepeated && schema.OrZero(it.WrittenOff).Sign() > 0 {
			return fault.Conflict.New("cannot pay for a record that was already submitted without payment: the debt of %s for that day has been written off", projectPath).With("reason", outcomeDuplicate)
		}
		isChanged := counter != nil && counter.HasChanged(it)
		if !isRepeated && !isChanged || refusals[it.Funds] != nil {
			continue
		}
		if !b.FundsOf(it).IsCharged() {
			refusal := fault.Insufficient.New("%s has no funds for %s: request an allocation, or set a payer for the project", projectPath, resource).With("resource", string(resource))
			return admission.Funds.Refuse(batch.tx, projectPath, refusal)
		}
		validFunds := batch.timelines[b.Key.ProjectPlanKey].At(min(it.Time.Last, batch.tx.Time))
		payee, _ := funds.PayeeOf(batch.tx, b.Versions, validFunds.Asset, batch.tx.Time)
		validFunds.Payee = payee.Path
		due := schema.ClampToAmount(b.DueFrom(it.Funds))
		refusals[it.Funds] = validFunds.Refusal(batch.tx, projectPath, resource, due, batch.tx.Time)
	}
	_ = settle.Items(batch.tx, b, nil) // a refund that cannot move stays owed
	for _, it := range b.Items {
		if refusals[it.Funds] != nil && it.Due().Sign() > 0 {
			return refusals[it.Funds]
		}
	}
	return nil
}
