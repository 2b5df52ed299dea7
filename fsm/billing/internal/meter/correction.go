package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
)

// This file works out how a command has changed bills. WatchBill takes a snapshot of a bill's lines (its totals by
// metric) and charges, and BookCorrections compares the bill with the snapshot. The statement of a closed month never
// changes, so its differences are shown as corrections in the first open month.

// billSnapshot holds the lines of a bill as they were before a command changed them.
type billSnapshot struct {
	key schema.BillKey
	schema.Paths
	existed bool
	lines   []bill.LineUsage
	charges []bill.Charge
}

// WatchBill must be called before the lines of a month change.
func (batch *Batch) WatchBill(s *bill.Series, month int64) {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}
	if !batch.needsSnapshot(key) {
		return
	}
	if batch.tx.Format < item.Format {
		batch.watchBillFormat4(s, key)
		return
	}
	lines, charges := batch.chargesOf(key, s.Paths)
	batch.watched[key] = true
	batch.snapshots = append(batch.snapshots, billSnapshot{key: key, Paths: s.Paths, lines: lines, charges: charges})
}

func (batch *Batch) needsSnapshot(key schema.BillKey) bool {
	wantsChanges := key.Month < batch.open || batch.ListChanges
	return wantsChanges && !batch.watched[key] && !priceplan.IsUncharged(key.Plan) && !batch.rewritesMonth(key.Month)
}

// BookCorrections moves the changes to closed months onto the bills of the first open month. It must
// be called once, after the last change.
func (batch *Batch) BookCorrections() (changes []*pb.BillChange) {
	for i := range batch.snapshots {
		if batch.tx.Format >= 4 {
			changes = append(changes, batch.bookBill(&batch.snapshots[i])...)
		} else if change := batch.bookFormat3(&batch.snapshots[i]); change != nil {
			changes = append(changes, change)
		}
	}
	return changes
}

// bookBill returns how the bill has changed in each asset.
func (batch *Batch) bookBill(snapshot *billSnapshot) (changes []*pb.BillChange) {
	charges := batch.chargesAfter(snapshot)
	billedIn := snapshot.key.Month
	if billedIn < batch.open {
		billedIn = bill.CorrectionMonth(batch.tx, snapshot.key.Month)
		if batch.storeCorrections(snapshot, charges, billedIn) {
			batch.scheduleBillAt(snapshot.key, snapshot.Paths)
			batch.scheduleBillAt(schema.BillKey{Month: billedIn, ProjectPlanKey: snapshot.key.ProjectPlanKey}, snapshot.Paths)
		}
	}
	batch.noteCostChange(snapshot, charges, billedIn)
	var before, after schema.Tally[bill.RowKey]
	for _, charge := range snapshot.charges {
		before.Add(bill.RowKey{Asset: charge.Asset, Uncharged: charge.Uncharged}, charge.Amount)
		after.Add(bill.RowKey{Asset: charge.Asset, Uncharged: charge.Uncharged}, new(big.Int))
	}
	for _, charge := range charges {
		after.Add(bill.RowKey{Asset: charge.Asset, Uncharged: charge.Uncharged}, charge.Amount)
	}
	for _, row := range after.Keys {
		difference := schema.Sub(after.Total(row), before.Total(row))
		if difference.Sign() == 0 {
			continue
		}
		scale := ledger.ScaleOf(batch.tx, row.Asset)
		change := &pb.BillChange{
			Project: string(snapshot.ProjectPath), Plan: snapshot.key.Plan, Month: schema.MonthName(snapshot.key.Month), Asset: row.Asset,
			Before: schema.FormatSigned(before.Total(row), scale), After: schema.FormatSigned(after.Total(row), scale),
			Difference: schema.FormatSigned(difference, scale),
		}
		if !row.Uncharged {
			change.BilledIn = schema.MonthName(billedIn)
		}
		changes = append(changes, change)
	}
	return changes
}

// storeCorrections records how the charges of a closed month have changed, and reports whether any has.
func (batch *Batch) storeCorrections(snapshot *billSnapshot, charges []bill.Charge, month int64) (stored bool) {
	find := func(list []bill.Charge, like *bill.Charge) bill.Charge {
		if i := slices.IndexFunc(list, like.IsSameLine); i >= 0 {
			return list[i]
		}
		return bill.Charge{Item: bill.Item{Price: like.Price}}
	}
	all := slices.Clone(charges)
	for _, old := range snapshot.charges {
		if !slices.ContainsFunc(all, old.IsSameLine) {
			all = append(all, old)
		}
	}
	for _, line := range all {
		old, current := find(snapshot.charges, &line), find(charges, &line)
		correction := bill.Correction{
			Key:      bill.CorrectionKey{Corrected: snapshot.key, LineID: line.LineID, BilledIn: month, Tariff: line.Tariff},
			Quantity: schema.Sub(current.Quantity, old.Quantity),
			Amount:   schema.Sub(current.Amount, old.Amount),
			OldPrice: old.Price,
			NewPrice: current.Price,
		}
		// The amount can change at the same quantity and price, if usage has moved to a grant that is rounded
		// separately.
		isRoundedAgain := batch.tx.Format >= item.CorrectionFormat && correction.Amount.Sign() != 0
		isUnchanged := correction.Quantity.Sign() == 0 && correction.OldPrice == correction.NewPrice && !isRoundedAgain
		if line.Uncharged || isUnchanged {
			continue
		}
		if earlier, ok := bill.Corrections.Get(batch.tx, correction.Key); ok {
			correction.Quantity = schema.Add(earlier.Quantity, correction.Quantity)
			correction.Amount = schema.Add(earlier.Amount, correction.Amount)
			correction.OldPrice = earlier.OldPrice
		}
		correction.Store(batch.tx)
		stored = true
	}
	return stored
}

// NoteBillChanges adds to the audit line how much each project's charges changed.
func NoteBillChanges(tx *command.Tx, changes []*pb.BillChange) {
	for _, change := range changes {
		tx.Note(schema.NoteAbout(change.Project+" "+change.Difference+" "+change.Asset, change.Project))
	}
}
