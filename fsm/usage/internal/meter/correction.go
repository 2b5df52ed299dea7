package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/ledger"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/item"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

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
	return (key.Month < batch.open || batch.ListChanges) && !batch.watched[key] && !plan.IsUncharged(key.Plan) && !batch.rewrites(key.Month)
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
func (batch *Batch) bookBill(was *billSnapshot) (changes []*pb.BillChange) {
	charges := batch.chargesAfter(was)
	billedIn := was.key.Month
	if billedIn < batch.open {
		billedIn = bill.CorrectionMonth(batch.tx, was.key.Month)
		if batch.storeCorrections(was, charges, billedIn) {
			batch.scheduleBillAt(was.key, was.Paths)
			batch.scheduleBillAt(schema.BillKey{Month: billedIn, ProjectPlanKey: was.key.ProjectPlanKey}, was.Paths)
		}
	}
	batch.noteCostChange(was, charges, billedIn)
	var before, after schema.Tally[bill.RowKey]
	for _, one := range was.charges {
		before.Add(bill.RowKey{Asset: one.Asset, Uncharged: one.Uncharged}, one.Amount)
		after.Add(bill.RowKey{Asset: one.Asset, Uncharged: one.Uncharged}, new(big.Int))
	}
	for _, one := range charges {
		after.Add(bill.RowKey{Asset: one.Asset, Uncharged: one.Uncharged}, one.Amount)
	}
	for _, as := range after.Keys {
		difference := schema.Sub(after.Total(as), before.Total(as))
		if difference.Sign() == 0 {
			continue
		}
		scale := ledger.ScaleOf(batch.tx, as.Asset)
		change := &pb.BillChange{
			Project: string(was.ProjectPath), Plan: was.key.Plan, Month: schema.MonthName(was.key.Month), Asset: as.Asset,
			Before: schema.FormatSigned(before.Total(as), scale), After: schema.FormatSigned(after.Total(as), scale),
			Difference: schema.FormatSigned(difference, scale),
		}
		if !as.Uncharged {
			change.BilledIn = schema.MonthName(billedIn)
		}
		changes = append(changes, change)
	}
	return changes
}

// storeCorrections records how the charges of a closed month have changed, and reports whether any has.
func (batch *Batch) storeCorrections(was *billSnapshot, charges []bill.Charge, month int64) (stored bool) {
	find := func(in []bill.Charge, like *bill.Charge) bill.Charge {
		if i := slices.IndexFunc(in, like.IsSameLine); i >= 0 {
			return in[i]
		}
		return bill.Charge{Item: bill.Item{Price: like.Price}}
	}
	all := slices.Clone(charges)
	for _, old := range was.charges {
		if !slices.ContainsFunc(all, old.IsSameLine) {
			all = append(all, old)
		}
	}
	for _, line := range all {
		old, now := find(was.charges, &line), find(charges, &line)
		one := bill.Correction{
			Key:      bill.CorrectionKey{Corrected: was.key, LineID: line.LineID, BilledIn: month, Tariff: line.Tariff},
			Quantity: schema.Sub(now.Quantity, old.Quantity),
			Amount:   schema.Sub(now.Amount, old.Amount),
			OldPrice: old.Price,
			NewPrice: now.Price,
		}
		isRoundedAgain := batch.tx.Format >= item.CorrectionFormat && one.Amount.Sign() != 0 // usage has passed to another grant
		if line.Uncharged || one.Quantity.Sign() == 0 && one.OldPrice == one.NewPrice && !isRoundedAgain {
			continue
		}
		if earlier, ok := bill.Corrections.Get(batch.tx, one.Key); ok {
			one.Quantity, one.Amount, one.OldPrice = schema.Add(earlier.Quantity, one.Quantity), schema.Add(earlier.Amount, one.Amount), earlier.OldPrice
		}
		one.Store(batch.tx)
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
