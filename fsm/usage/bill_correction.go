package usage

import (
	"iter"
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

// Lines always hold the best knowledge of their month, so reports show corrected usage where it
// belongs. The bill of a closed month must not change, though. When one of its lines does, the
// difference is stored as a correction: it is subtracted from that bill and added to the bill of
// the current month. The bills therefore always add up to the lines. That is only how they are shown:
// the money moves on the closed bill, whose parts know the funds and the payments.

// correction is the change that was made to one line of a closed month during one later month.
type correction struct {
	key correctionKey
	// amount is in minor units of the asset.
	quantity, amount   *big.Int
	oldPrice, newPrice money.Amount
}

func (c *correction) fields(f kv.Fields) kv.Fields {
	f = f.With(c.key.corrected.Fields).Text(&c.key.metric).Uint32(&c.key.revision).Int(&c.key.late, &c.key.billedIn)
	f = schema.BigField(&c.amount, schema.BigField(&c.quantity, f))
	f = f.Amount(&c.oldPrice, &c.newPrice)
	if f.End(c.key.Asset == "") {
		return f
	}
	return f.Text(&c.key.Asset, &c.key.Class)
}

type correctionKey struct {
	corrected schema.BillKey
	lineOnBill
	billedIn int64
	// Tariff is empty before format 4.
	plan.Tariff
}

// AppendKey implements kv.Key.
func (k correctionKey) AppendKey(b []byte) []byte {
	b = kv.AppendUint32Key(kv.StringKey(k.metric).AppendKey(k.corrected.AppendKey(b)), k.revision)
	b = kv.AppendUint64Key(kv.AppendUint64Key(b, uint64(k.late)), uint64(k.billedIn))
	if k.Asset == "" {
		return b
	}
	return kv.StringKey(k.Class).AppendKey(kv.StringKey(k.Asset).AppendKey(b))
}

// lineOnBill identifies a line among those of one bill.
type lineOnBill struct {
	metric   string
	revision uint32
	late     int64
}

func (s *share) onBill() lineOnBill { return lineOnBill{s.key.metric, s.key.revision, s.key.late} }

var (
	corrections = kv.NewTable(&Schema, "usage/correction", (*correction).fields,
		func(c correction) correctionKey { return c.key }, 0)

	correctionsByBill = kv.NewIndex(&Schema, corrections, "usage/correction_by_bill",
		func(c correction, add func(schema.BillKey)) {
			add(schema.BillKey{Month: c.key.billedIn, ProjectPlanKey: c.key.corrected.ProjectPlanKey})
		})
)

// correctionsOf returns the corrections to the lines of a bill, the oldest of each line first.
func correctionsOf(r kv.Reader, key schema.BillKey) iter.Seq[correction] {
	return func(yield func(correction) bool) {
		for c := range corrections.From(r, correctionKey{corrected: key}) {
			if c.key.corrected != key || !yield(c) {
				return
			}
		}
	}
}

// item is a line as it appears on a bill.
type item struct {
	lineOnBill
	quantity, amount *big.Int
	price            money.Amount
	// corrects is the closed month that the item corrects, or 0.
	corrects int64
}

// usageMonth returns the month in which the usage of a line took place.
func usageMonth(month, late int64) int64 {
	if late != 0 {
		return late
	}
	return month
}

func totalOf(items []item) *big.Int {
	total := new(big.Int)
	for _, it := range items {
		total.Add(total, it.amount)
	}
	return total
}

// snapshot holds the lines of a bill as they were before a command changed them.
type snapshot struct {
	key schema.BillKey
	schema.Paths
	existed bool
	shares  []share
	charges []charge
}

// watch must be called before the lines of a month change.
func (c *counting) watch(s *series, month int64) {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.planOf()}
	if !c.needsSnapshot(key) {
		return
	}
	existed := bills.Ref(c.tx, key) != nil
	if c.tx.Format < 4 {
		c.watched[key] = true
		shares := (&bill{key: key}).shares(c.tx, c.versions(s.resource, s.plan), c.tx.Time)
		c.snapshots = append(c.snapshots, snapshot{key: key, Paths: s.Paths, existed: existed, shares: shares})
		return
	}
	st := c.loadBill(key, s.Paths)
	c.watchLoaded(st)
	if existed && sheets.Ref(c.tx, key) == nil { // what an old bill inherits depends on its schedule, which may change now
		c.storeBill(st)
	}
}

// watchLoaded is watch for a bill that has just been loaded.
func (c *counting) watchLoaded(st *billState) {
	if key := st.bill.key; c.needsSnapshot(key) {
		c.watched[key] = true
		c.snapshots = append(c.snapshots, snapshot{key, st.Paths, bills.Ref(c.tx, key) != nil, st.shares, st.charges})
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
		st.shortenLanes(lowerPrice)
		st.store(c.tx)
	}
	month, _ := calendar.Month(c.tx.Time)
	billedIn := was.key.Month
	if billedIn < c.open {
		billedIn = month
		if c.storeCorrections(was, st.charges, month) {
			c.touchBill(was.key, was.Paths)
			c.touchBill(schema.BillKey{Month: month, ProjectPlanKey: was.key.ProjectPlanKey}, was.Paths)
		}
	}
	var before, after schema.Tally[billedAs]
	for _, one := range was.charges {
		before.Add(billedAs{one.Asset, one.uncharged}, one.amount)
		after.Add(billedAs{one.Asset, one.uncharged}, new(big.Int))
	}
	for _, one := range st.charges {
		after.Add(billedAs{one.Asset, one.uncharged}, one.amount)
	}
	for _, as := range after.Keys {
		difference := schema.Sub(after.Total(as), before.Total(as))
		if difference.Sign() == 0 {
			continue
		}
		scale := ledger.ScaleOf(c.tx, as.asset)
		change := &pb.BillChange{
			Project: string(was.ProjectPath), Plan: was.key.Plan, Month: schema.MonthName(was.key.Month), Asset: as.asset,
			Before: schema.FormatSigned(before.Total(as), scale), After: schema.FormatSigned(after.Total(as), scale), Difference: schema.FormatSigned(difference, scale),
		}
		if !as.uncharged {
			change.BilledIn = schema.MonthName(billedIn)
		}
		changes = append(changes, change)
	}
	return changes
}

// storeCorrections records how the charges of a closed month have changed, and reports whether any has.
func (c *counting) storeCorrections(was *snapshot, charges []charge, month int64) (stored bool) {
	find := func(in []charge, like *charge) charge {
		if i := slices.IndexFunc(in, like.isSameLine); i >= 0 {
			return in[i]
		}
		return charge{item: item{price: like.price}}
	}
	all := slices.Clone(charges)
	for _, old := range was.charges {
		if !slices.ContainsFunc(all, old.isSameLine) {
			all = append(all, old)
		}
	}
	for _, line := range all {
		old, now := find(was.charges, &line), find(charges, &line)
		one := correction{correctionKey{was.key, line.lineOnBill, month, line.Tariff}, schema.Sub(now.quantity, old.quantity), schema.Sub(now.amount, old.amount), old.price, now.price}
		if line.uncharged || one.quantity.Sign() == 0 && one.oldPrice == one.newPrice {
			continue
		}
		if earlier, ok := corrections.Get(c.tx, one.key); ok {
			one.quantity, one.amount, one.oldPrice = schema.Add(earlier.quantity, one.quantity), schema.Add(earlier.amount, one.amount), earlier.oldPrice
		}
		corrections.Put(c.tx.Tx, one)
		stored = true
	}
	return stored
}

// settleChanged settles the changed bills now, unless they are too many for one command. The
// cluster then does so within an hour.
func (c *counting) settleChanged() {
	if len(c.bills) <= maxSettled {
		settleEach(c.tx, c.bills)
	}
}

// billAt returns the stored bill, or an empty one.
func billAt(r kv.Reader, key schema.BillKey, paths schema.Paths) bill {
	b, ok := bills.Get(r, key)
	if !ok {
		b = bill{key: key, Paths: paths}
	}
	return b
}
