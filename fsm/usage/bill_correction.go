package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/ledger"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

// snapshot holds the lines of a bill as they were before a command changed them.
type snapshot struct {
	key schema.BillKey
	schema.Paths
	existed bool
	shares  []bill.LineUsage
	charges []bill.Charge
}

// watch must be called before the lines of a month change.
func (c *counting) watch(s *bill.Series, month int64) {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}
	if !c.needsSnapshot(key) {
		return
	}
	existed := bill.Table.Ref(c.tx, key) != nil
	if c.tx.Format < 4 {
		c.watched[key] = true
		shares := (&bill.Bill{Key: key}).LineUsages(c.tx, c.versions(s.Resource, s.Plan), c.tx.Time)
		c.snapshots = append(c.snapshots, snapshot{key: key, Paths: s.Paths, existed: existed, shares: shares})
		return
	}
	st := c.loadBill(key, s.Paths)
	c.watchLoaded(st)
	if existed && bill.Breakdowns.Ref(c.tx, key) == nil { // what an old bill inherits depends on its schedule, which may change now
		c.storeBill(st)
	}
}

// watchLoaded is watch for a bill that has just been loaded.
func (c *counting) watchLoaded(st *bill.State) {
	if key := st.Bill.Key; c.needsSnapshot(key) {
		c.watched[key] = true
		c.snapshots = append(c.snapshots, snapshot{key, st.Paths, bill.Table.Ref(c.tx, key) != nil, st.Lines, st.Charges})
	}
}

func (c *counting) needsSnapshot(key schema.BillKey) bool {
	return (key.Month < c.open || c.listChanges) && !c.rewriteBills && !c.watched[key] && !plan.IsUncharged(key.Plan)
}

// bookCorrections moves the changes to closed months onto the bills of the current month. It must
// be called once, after the last change.
func (c *counting) bookCorrections() (changes []*pb.BillChange) {
	for i := range c.snapshots {
		if c.tx.Format >= 4 {
			changes = append(changes, c.book(&c.snapshots[i])...)
		} else if change := c.bookFormat3(&c.snapshots[i]); change != nil {
			changes = append(changes, change)
		}
	}
	return changes
}

// book returns how the bill has changed in each asset.
func (c *counting) book(was *snapshot) (changes []*pb.BillChange) {
	st := c.loadBill(was.key, was.Paths)
	if c.repriced && was.existed {
		st.ShortenCoverages(bill.LowerPrice)
		st.Store(c.tx)
	}
	month, _ := calendar.Month(c.tx.Time)
	billedIn := was.key.Month
	if billedIn < c.open {
		billedIn = month
		if c.storeCorrections(was, st.Charges, month) {
			c.touchBill(was.key, was.Paths)
			c.touchBill(schema.BillKey{Month: month, ProjectPlanKey: was.key.ProjectPlanKey}, was.Paths)
		}
	}
	var before, after schema.Tally[bill.RowKey]
	for _, one := range was.charges {
		before.Add(bill.RowKey{Asset: one.Asset, Uncharged: one.Uncharged}, one.Amount)
		after.Add(bill.RowKey{Asset: one.Asset, Uncharged: one.Uncharged}, new(big.Int))
	}
	for _, one := range st.Charges {
		after.Add(bill.RowKey{Asset: one.Asset, Uncharged: one.Uncharged}, one.Amount)
	}
	for _, as := range after.Keys {
		difference := schema.Sub(after.Total(as), before.Total(as))
		if difference.Sign() == 0 {
			continue
		}
		scale := ledger.ScaleOf(c.tx, as.Asset)
		change := &pb.BillChange{
			Project: string(was.ProjectPath), Plan: was.key.Plan, Month: schema.MonthName(was.key.Month), Asset: as.Asset,
			Before: schema.FormatSigned(before.Total(as), scale), After: schema.FormatSigned(after.Total(as), scale), Difference: schema.FormatSigned(difference, scale),
		}
		if !as.Uncharged {
			change.BilledIn = schema.MonthName(billedIn)
		}
		changes = append(changes, change)
	}
	return changes
}

// storeCorrections records how the charges of a closed month have changed, and reports whether any has.
func (c *counting) storeCorrections(was *snapshot, charges []bill.Charge, month int64) (stored bool) {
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
		one := bill.Correction{Key: bill.CorrectionKey{Corrected: was.key, LineID: line.LineID, BilledIn: month, Tariff: line.Tariff}, Quantity: schema.Sub(now.Quantity, old.Quantity), Amount: schema.Sub(now.Amount, old.Amount), OldPrice: old.Price, NewPrice: now.Price}
		if line.Uncharged || one.Quantity.Sign() == 0 && one.OldPrice == one.NewPrice {
			continue
		}
		if earlier, ok := bill.Corrections.Get(c.tx, one.Key); ok {
			one.Quantity, one.Amount, one.OldPrice = schema.Add(earlier.Quantity, one.Quantity), schema.Add(earlier.Amount, one.Amount), earlier.OldPrice
		}
		bill.Corrections.Put(c.tx.Tx, one)
		stored = true
	}
	return stored
}

// settleChanged settles the changed bills now, unless they are too many for one command. The
// cluster then does so within an hour.
func (c *counting) settleChanged() {
	if len(c.bills) <= bill.MaxSettled {
		bill.SettleEach(c.tx, c.bills)
	}
}
