package item

import (
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
)

// A waiver is a credit or a write-off: a part of an item's cost that nobody pays. A write-off never moves to other
// usage. The methods in this file require a trimmed bill (see Bill.Trim), and must be followed by Settle.

// waiver is a kind of change to credits or write-offs.
type waiver struct {
	kind          bill.CoverageKind
	asset, reason string
	usageMonth    int64
}

// setWaiver sets how much of an item is credited or written off.
func (b *Bill) setWaiver(it *Item, kind bill.CoverageKind, amount *big.Int, reason string) {
	waived := &it.Credited
	if kind == bill.WrittenOff {
		waived = &it.WrittenOff
	}
	if !isEqual(*waived, amount) {
		change := schema.Sub(amount, *waived)
		b.waivers.Add(waiver{kind, b.FundsOf(it).Asset, reason, it.UsageMonth()}, change)
		*waived = amount
	}
}

// WriteOff writes off all debts of the bill, and returns them.
func (b *Bill) WriteOff(reason string) []bill.Debt {
	debts := b.Debts()
	for _, it := range b.Items {
		b.setWaiver(it, bill.WrittenOff, schema.Add(it.WrittenOff, it.Due()), reason)
	}
	if len(debts) > 0 {
		b.WhyWrittenOff = reason
	}
	return debts
}

// UndoWriteOff makes all written-off amounts due again, and returns them.
func (b *Bill) UndoWriteOff(reason string) []bill.Debt {
	restored := b.SumByAsset(func(it *Item) *big.Int { return schema.OrZero(it.WrittenOff) })
	for _, it := range b.Items {
		b.setWaiver(it, bill.WrittenOff, nil, reason)
	}
	b.WhyWrittenOff = ""
	b.Price()
	return restored
}
