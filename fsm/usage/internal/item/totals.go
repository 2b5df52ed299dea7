package item

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/schema"
)

// Most bills are paid and never change again. Their totals are stored, so that a statement or a report
// reads one row of such a bill, and not all its items.

// totals are those of a bill on which nothing is owed either way. They hold until the bill is scheduled again.
type totals struct {
	key     schema.BillKey
	charges []bill.Charge
	// sums has the covers of each run of items with the same funds.
	sums []Item
}

func (t *totals) fields(f kv.Fields) kv.Fields {
	f = kv.List(f.With(t.key.Fields), &t.charges, schema.MaxStored, chargeFields)
	return kv.List(f, &t.sums, schema.MaxStored, (*Item).fields)
}

var allTotals = kv.NewTable(&schema.Tables, "usage/item_totals", (*totals).fields, func(t totals) schema.BillKey { return t.key }, 0).Filtered()

func (b *Bill) storeTotals(tx *command.Tx) {
	isOpen := func(it *Item) bool { return it.Cost == nil || !isEqual(it.Cost, it.Covered()) }
	if b.OwesRefund() || slices.ContainsFunc(b.Items, isOpen) {
		allTotals.Delete(tx.Tx, b.Key)
		return
	}
	var sums []Item
	for i, it := range b.Items {
		if i == 0 || it.Funds != b.Items[i-1].Funds {
			sums = append(sums, Item{Funds: it.Funds})
		}
		sums[len(sums)-1].Covers.Add(it.Covers)
	}
	allTotals.Put(tx.Tx, totals{b.Key, b.Charges, sums})
}

// LoadPaid returns a bill for reading, with its totals in place of its items and without lines. It returns
// nil if the bill has something to settle, or may have.
func LoadPaid(r kv.Reader, row *bill.Bill) *Bill {
	// The bills of a removed resource leave the schedule without a settlement.
	if row.Next != 0 || !schema.IsSameNode(r, row.ResourcePath, row.Key.Resource) {
		return nil
	}
	t, ok := allTotals.Get(r, row.Key)
	if !ok {
		return nil
	}
	b := &Bill{Header: HeaderOf(r, row.Key), Row: row, Charges: t.charges, HasOnlyTotals: true, r: r}
	for _, sum := range t.sums {
		sum.Cost = sum.Covered()
		b.Items = append(b.Items, &sum)
	}
	return b
}
