package item

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// A bill is one project's usage of one plan in one month. It is stored in two views that must agree: lines, which total
// the usage by metric, and items, which divide it by days and funds. Levels (gauges and intervals) accrue in stretches
// of at most a day. An item's covers are its payments, credits and write-offs.

// Bill is a bill with its items, brought up to date and priced. Queries only read it. A command ends with
// Settle if it has changed what covers the items, and otherwise with Store.
type Bill struct {
	Header
	Row      *bill.Bill
	Versions priceplan.Versions
	// Items are in the order in which they are paid.
	Items []*Item
	Lines []bill.LineUsage
	// Charges has the cost of each line in each tariff (asset and price class).
	Charges []bill.Charge
	// Refunded has the refunds that Settle has paid, with the accounts that received them.
	Refunded []bill.Payment
	// HasChanged says that Settle has changed a payment or paid a refund, or that a credit was passed on.
	HasChanged bool
	// HasOnlyTotals says that the bill comes from LoadTotals.
	HasOnlyTotals bool

	r   kv.Reader
	now int64
	// stored has the items as they were last read or written, and byKey as they are now.
	stored map[Key]*Item
	byKey  map[Key]*Item
	// released is the money that each account has paid, but that covers no item.
	released fill.Balances
	// waivers are the changes of credits and write-offs that Settle has yet to record.
	waivers schema.Tally[waiver]
	// spareCredits are credits that were removed from their items, and wait to be applied to other charges.
	spareCredits []spareCredit
	// lastCredit was last given to an item by this command, and undoneCredits were taken back by it.
	lastCredit    command.ID
	undoneCredits schema.Tally[creditInAsset]
	// cachedTimeline is read when it is first needed.
	cachedTimeline *funds.Timeline
}

// New returns a bill with a header and no items.
func New(r kv.Reader, row *bill.Bill, versions priceplan.Versions, now int64, header Header) *Bill {
	b := &Bill{
		Header: header, Row: row, Versions: versions, Lines: row.LineUsages(r, versions, now),
		r: r, now: now,
		stored: make(map[Key]*Item), byKey: make(map[Key]*Item), released: make(fill.Balances),
	}
	for _, refund := range header.Refunds {
		b.released[refund.Account] = refund.Amount
	}
	return b
}

// Load reads a bill that has no state from before format 5, or has been converted.
func Load(r kv.Reader, row *bill.Bill, versions priceplan.Versions, now int64) *Bill {
	b := New(r, row, versions, now, HeaderOf(r, row.Key))
	for it := range itemsOf(r, row.Key) {
		b.stored[it.Key] = &it
		b.Add(it)
	}
	b.loadStretches()
	b.refresh()
	return b
}

// refresh adds what has accrued since the items were stored, and prices them.
func (b *Bill) refresh() {
	if len(b.Stretches) > 0 || b.hasAccrued() {
		b.sealStretches()
	}
	b.assignRemainders()
	b.chargeOnceFunded()
	b.Price()
	if !b.IsClosed {
		b.recordClosedCharges()
	}
}

// Add adds a new item. Call Price afterwards.
func (b *Bill) Add(it Item) *Item {
	b.Items = append(b.Items, &it)
	b.byKey[it.Key] = &it
	return &it
}

// Find returns the item with a key, or nil.
func (b *Bill) Find(key Key) *Item { return b.byKey[key] }

// FundsOf returns the funds (allocations and payer) that are recorded for an item.
func (b *Bill) FundsOf(it *Item) *Funds { return &b.Funds[it.Funds] }

// Store writes the header and the items that have changed.
func (b *Bill) Store(tx *command.Tx) {
	for _, it := range b.Items {
		row, exists := b.stored[it.Key]
		isEmptyStretch := it.Key.Kind == Accrued && len(it.Quantities) == 0 && it.Covered().Sign() == 0
		if exists && it.isStoredAs(row) || !exists && isEmptyStretch {
			continue
		}
		row = new(*it)
		row.Cost, row.Eligible, row.rests, row.starts = nil, nil, nil, nil
		items.Put(tx.Tx, *row)
		b.stored[it.Key] = row
	}
	header := b.Header
	header.Stretches = slices.Clone(header.Stretches)
	headers.Put(tx.Tx, header)
	b.storeTotals(tx)
}

// timeline returns the history of the bill's funds. The history is empty if the project or resource was removed, because
// a new project with the same path does not owe the old one's bills.
func (b *Bill) timeline() funds.Timeline {
	if b.cachedTimeline == nil {
		b.cachedTimeline = &funds.Timeline{IgnoreAfter: schema.MaxTime}
		if b.Row.Exists(b.r) {
			*b.cachedTimeline = funds.TimelineOf(b.r, b.Row.ProjectPath, b.Row.ResourcePath, b.Versions)
		}
	}
	return *b.cachedTimeline
}

// recordClosedCharges keeps the lines of a closed month, which its statement shows from then on.
func (b *Bill) recordClosedCharges() {
	b.IsClosed = b.now > schema.ClosesAt(b.r, b.Key.Month)
	if b.IsClosed {
		b.ClosedCharges = b.Row.WithoutCorrections(b.r, b.Charges)
	}
}

// assignRemainders adds to the items whatever they lack of each line's quantity. For a gauge or an interval, the
// remainder is recent growth, and goes to the last stretch. Other lines have a remainder only if a maximum from before
// format 5 has changed, or in the middle of a command, so that remainder is not stored.
func (b *Bill) assignRemainders() {
	for _, line := range b.Lines {
		rest := schema.Sub(line.Quantity, b.quantityOf(line.ID()))
		switch {
		case line.Metric.IsContinuous() && len(b.Stretches) > 0:
			b.StretchItem(len(b.Stretches)-1).Quantities.Add(line.ID(), rest)
		case rest.Sign() != 0 && len(b.Items) > 0:
			b.itemForRemainder(line.ID()).rests.Add(line.ID(), rest)
		}
	}
}

// itemForRemainder returns the item that has the most of a line, and prefers an Undivided one.
func (b *Bill) itemForRemainder(line bill.LineID) *Item {
	isPreferred := func(it *Item) bool { return it.Key.Kind == Undivided && it.Quantities.Of(line) != nil }
	return slices.MaxFunc(b.Items, func(x, y *Item) int {
		byQuantity := schema.Sub(x.Quantities.Of(line), y.Quantities.Of(line)).Sign()
		return cmp.Or(schema.CompareBool(isPreferred(x), isPreferred(y)), byQuantity)
	})
}

func (b *Bill) quantityOf(line bill.LineID) *big.Int {
	sum := new(big.Int)
	for _, it := range b.Items {
		if n := it.Quantities.Of(line); n != nil {
			sum.Add(sum, n)
		}
	}
	return sum
}

// ItemsIn returns the items that are charged in an asset.
func (b *Bill) ItemsIn(asset string) []*Item {
	return slices.DeleteFunc(slices.Clone(b.Items), func(it *Item) bool { return b.FundsOf(it).Asset != asset })
}

// Assets returns the assets in which the items are charged.
func (b *Bill) Assets() (assets []string) {
	for _, it := range b.Items {
		if ownFunds := b.FundsOf(it); ownFunds.IsCharged() && !slices.Contains(assets, ownFunds.Asset) {
			assets = append(assets, ownFunds.Asset)
		}
	}
	return assets
}
