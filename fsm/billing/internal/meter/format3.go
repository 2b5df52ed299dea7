package meter

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file counts and corrects usage as format 3 did, so that old logs replay to the same state.
// Do not change what it does.

func (batch *Batch) bookFormat3(was *billSnapshot) *pb.BillChange {
	versions := batch.Versions(was.key.Resource, was.key.Plan)
	b := bill.StoredOrEmpty(batch.tx, was.key, was.Paths)
	b.AssignPayer(batch.tx, versions, batch.tx.Time)
	month, _ := calendar.Month(batch.tx.Time)
	current := bill.StoredOrEmpty(batch.tx, schema.BillKey{Month: month, ProjectPlanKey: was.key.ProjectPlanKey}, was.Paths)
	// Without a payer in the same asset, the current bill could neither collect nor refund the
	// difference. It then stays on the bill of its own month.
	carries := b.Key.Month < batch.open && current.AssignPayer(batch.tx, versions, batch.tx.Time)
	if carries && !was.existed && !b.HasPayer() {
		b.SetPayer(current.Of, current.Payer)
	}
	carries = carries && b.Payer.Asset == current.Payer.Asset

	shares := b.LineUsages(batch.tx, versions, batch.tx.Time)
	asset, scale := b.Currency(shares)
	before, after, booked := new(big.Int), new(big.Int), false
	for _, s := range shares {
		one := bill.Correction{
			Key:      bill.CorrectionKey{Corrected: b.Key, LineID: s.ID(), BilledIn: month, Tariff: priceplan.Tariff{}},
			Quantity: s.Quantity,
			Amount:   s.Amount(asset),
			OldPrice: s.Metric.UnitPrice(asset),
			NewPrice: s.Metric.UnitPrice(asset),
		}
		after.Add(after, one.Amount)
		if i := slices.IndexFunc(was.lines, func(old bill.LineUsage) bool { return old.ID() == s.ID() }); i >= 0 {
			old := &was.lines[i]
			before.Add(before, old.Amount(asset))
			one.Quantity, one.Amount, one.OldPrice = schema.Sub(s.Quantity, old.Quantity), schema.Sub(one.Amount, old.Amount(asset)), old.Metric.UnitPrice(asset)
		}
		if carries && (one.Quantity.Sign() != 0 || one.OldPrice != one.NewPrice) {
			if earlier, ok := bill.Corrections.Get(batch.tx, one.Key); ok {
				one.Quantity, one.Amount, one.OldPrice = schema.Add(earlier.Quantity, one.Quantity), schema.Add(earlier.Amount, one.Amount), earlier.OldPrice
			}
			bill.Corrections.Put(batch.tx.Tx, one)
			booked = true
		}
	}
	difference := schema.Sub(after, before)
	if booked {
		// A credit goes to the corrected bill first, so that it cancels a debt or reaches the
		// accounts that paid.
		current.CreditTo(&b, schema.Min(new(big.Int).Neg(difference), b.Payable(batch.tx, versions, batch.tx.Time)))
		bill.Table.Put(batch.tx.Tx, b)
		bill.Table.Put(batch.tx.Tx, current)
		batch.scheduleBillAt(b.Key, b.Paths)
		batch.scheduleBillAt(current.Key, current.Paths)
	}
	if difference.Sign() == 0 {
		return nil
	}
	change := &pb.BillChange{
		Project: string(b.ProjectPath), Plan: b.Key.Plan, Month: schema.MonthName(b.Key.Month), Asset: asset,
		Before: schema.FormatSigned(before, scale), After: schema.FormatSigned(after, scale), Difference: schema.FormatSigned(difference, scale),
	}
	switch {
	case booked:
		change.BilledIn = schema.MonthName(month)
	case b.HasPayer():
		change.BilledIn = change.Month
	}
	return change
}

// lacksPriceFormat3 reports whether the record has a payer, and the plan has no price in an asset that could pay.
func (batch *Batch) lacksPriceFormat3(s *SubmittedRecord, versions priceplan.Versions, version *priceplan.Version) bool {
	if _, payer, ok := project.PayerOf(batch.tx, s.Project, s.Resource, s.End); !ok || version.HasPrice(payer.Asset) {
		return false
	}
	f, _ := funds.FundsInMonth(batch.tx, s.Project, s.Resource, versions, s.End)
	return !version.HasPrice(f.Asset)
}

// chargeImportedFormat3 assigns the payer of the present month to the bills that have none.
func (batch *Batch) chargeImportedFormat3() {
	tx := batch.tx
	for _, key := range batch.Bills {
		b, _ := bill.Table.Get(tx, key)
		if f, ok := funds.FundsInMonth(tx, b.ProjectPath, b.ResourcePath, batch.Versions(key.Resource, key.Plan), tx.Time); ok && !b.HasPayer() {
			b.SetPayer(f.Project, f.BillPayer())
			bill.Table.Put(tx.Tx, b)
		}
	}
}

// mustBePaidFormat3 settles the bills that changed, and refuses when one is not paid in full.
func (batch *Batch) mustBePaidFormat3() error {
	for _, key := range batch.Bills {
		b, _ := bill.Table.Get(batch.tx, key)
		left := b.SettleFormat3(batch.tx)
		switch {
		case !b.HasPayer():
			return fault.Insufficient.New("nobody pays for what %s uses of %s", b.ProjectPath, b.ResourcePath).
				With("project", string(b.ProjectPath)).With("resource", string(b.ResourcePath))
		case !left.IsZero():
			return fault.Insufficient.New("the payer of %s lacks %s %s for %s", b.ProjectPath, left.Format(b.Payer.Scale), b.Payer.Asset, b.ResourcePath).
				With("project", string(b.ProjectPath)).With("resource", string(b.ResourcePath)).With("due", left.Format(b.Payer.Scale))
		}
	}
	return nil
}

// applyFormat3 stores a record and adds it to the totals, gauges and lines.
func (batch *Batch) applyFormat3(s *bill.Series, version *priceplan.Version, r *bill.Record) {
	bill.Records.Insert(batch.tx.Tx, *r)
	batch.countForCap(s, version, r)
	month, _ := calendar.Month(r.Key.End)
	cut, isSplit := bill.Splits.Get(batch.tx, schema.BillKey{Month: cmp.Or(r.Month, month), ProjectPlanKey: s.PlanKey()})
	for i := range version.Metrics {
		m, quantity := &version.Metrics[i], r.Quantities[i]
		switch {
		case r.Backdated && quantity.Sign() == 0:
		case m.Function == priceplan.Sum || m.Function == priceplan.Maximum:
			increase := batch.addToTotal(s, m, quantity, month, r.Month, r.Paid)
			if isSplit {
				cut.Add(batch.tx, r, m, increase)
			}
			if m.Function == priceplan.Maximum && month < batch.open && r.Month == 0 && batch.hasLateTotals(s, m, month) {
				batch.Stale = append(batch.Stale, StaleTotal{s, m, month})
			}
		case r.Month != 0 || r.Paid:
		case m.Function == priceplan.Interval:
			batch.addInterval(s, m, quantity, r.Quantities[version.BeforeIndex(i)], r.Start, month)
		case batch.tx.Format < 3:
			batch.SetGauge(s, batch.Versions(s.Resource, s.Plan), m.Name, quantity, r.Key.End)
		}
	}
	if batch.tx.Format >= 3 && r.SetsGauges() && len(version.Gauges()) > 0 {
		batch.setGauges(s, version, r.Quantities, r.Key.End)
	}
}
