package item

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/schema"
)

// An item lists the credits that cover it, so that each can move when the cost falls, or be taken back. Credits
// from before format 6 are not listed, and stay with their items.

// CreditPart is what one credit covers of an item.
type CreditPart struct {
	funds.Credit
	// OfDebt says that it cancelled a debt, and did not replace a payment.
	OfDebt bool
	Amount *big.Int
	// isVoid says that its record has left the item since the last settlement.
	isVoid bool
}

func (p *CreditPart) fields(f kv.Fields) kv.Fields {
	return schema.BigField(&p.Amount, f.With(p.Credit.Fields).Bool(&p.OfDebt).Bool(&p.isVoid))
}

// LatestFirst reverses the order in which parts are given.
func LatestFirst(a, b CreditPart) int {
	return cmp.Or(funds.LatestFirst(a.Credit, b.Credit), schema.CompareBool(a.OfDebt, b.OfDebt))
}

// CreditParts returns the item's credits. Those that are not listed form one part.
func (it *Item) CreditParts() []CreditPart {
	unlisted := schema.Sub(it.Credited, it.sumCredits(func(CreditPart) bool { return true }))
	if unlisted.Sign() == 0 {
		return slices.Clone(it.credits)
	}
	return append(slices.Clone(it.credits), CreditPart{Amount: unlisted})
}

func (it *Item) sumCredits(matches func(CreditPart) bool) *big.Int {
	sum := new(big.Int)
	for _, p := range it.credits {
		if matches(p) {
			sum.Add(sum, p.Amount)
		}
	}
	return sum
}

// CreditOf returns how much of a counted record has been credited by itself.
func CreditOf(r kv.Reader, key schema.BillKey, record *bill.Record) bill.Debt {
	h := HeaderOf(r, key)
	it, exists := items.Get(r, h.KeyOf(record))
	if !exists {
		return bill.Debt{Amount: new(big.Int)}
	}
	own := &h.Funds[it.Funds]
	amount := it.sumCredits(func(p CreditPart) bool { return p.Record == record.Key.ID })
	return bill.Debt{Asset: own.Asset, Scale: own.Scale, Amount: amount}
}

// ChangeCredit adds an amount, which may be negative, to a part of a credit. Beyond what is due, it replaces payments.
func (b *Bill) ChangeCredit(it *Item, part CreditPart, by *big.Int, reason string) {
	b.setWaiver(it, bill.Credited, schema.Add(it.Credited, by), reason)
	if by.Sign() == 0 || !part.IsRecorded() || b.IsDividing { // the conversion moves credits between items
		return
	}
	it.credits = slices.Clone(it.credits)
	i := slices.IndexFunc(it.credits, func(p CreditPart) bool { return p.ID == part.ID && p.OfDebt == part.OfDebt })
	if i < 0 {
		i = len(it.credits)
		it.credits = append(it.credits, CreditPart{Credit: part.Credit, OfDebt: part.OfDebt})
	}
	it.credits[i].Amount = schema.Add(it.credits[i].Amount, by)
	if it.credits[i].Amount.Sign() == 0 {
		it.credits = slices.Delete(it.credits, i, i+1)
	}
}

// displacedCredit is an amount of a credit that has to leave its item.
type displacedCredit struct {
	CreditPart
	from *Item
}

// reduceCredits takes an amount off an item's credits, starting with those that can move furthest. It returns
// those that can move.
func (b *Bill) reduceCredits(it *Item, amount *big.Int) (displaced []displacedCredit) {
	parts := it.CreditParts()
	slices.SortStableFunc(parts, func(x, y CreditPart) int {
		return cmp.Or(schema.CompareBool(!x.Moves, !y.Moves), cmp.Compare(x.Day, y.Day), LatestFirst(x, y))
	})
	for _, p := range parts {
		p.Amount = schema.Min(p.Amount, amount)
		b.ChangeCredit(it, p, schema.Sub(nil, p.Amount), reasonReduced)
		amount = schema.Sub(amount, p.Amount)
		if p.Moves && p.Amount.Sign() > 0 {
			displaced = append(displaced, displacedCredit{p, it})
		}
	}
	return displaced
}

// voidCredits marks the credits of a record that leaves the item. The next settlement removes and posts them.
func (it *Item) voidCredits(record command.ID) {
	it.credits = slices.Clone(it.credits)
	for i := range it.credits {
		if it.credits[i].Record == record {
			it.credits[i].isVoid = true
		}
	}
}

func (b *Bill) removeVoidCredits() {
	for _, it := range b.Items {
		for _, p := range it.credits {
			if p.isVoid {
				b.ChangeCredit(it, p, schema.Sub(nil, p.Amount), reasonReduced)
			}
		}
	}
}

// moveCredit covers items of some bills with a displaced credit. It returns what is left.
func (b *Bill) moveCredit(d displacedCredit, to ...*Bill) *big.Int {
	giving := Crediting{Credit: d.Credit, Reason: reasonReduced}
	return giving.Cover(to, b.FundsOf(d.from).Asset, d.Amount)
}

// HasSpareCredit reports whether the bill has just lost a credit that the month's other bills may take.
func (b *Bill) HasSpareCredit() bool { return len(b.spareCredits) > 0 }

// PassSpareCredits gives them to the trimmed bills of other plans, which must then be settled.
func (b *Bill) PassSpareCredits(tx *command.Tx, to []*Bill, cause *posting.Cause) {
	for _, d := range b.spareCredits {
		rest := b.moveCredit(d, to...)

		// This offsets the posting of its loss.
		p := b.NewPosting(posting.Credit, b.FundsOf(d.from).Asset, schema.Sub(d.Amount, rest))
		p.UsageMonth, p.Reason = d.from.UsageMonth(), reasonReduced
		cause.Post(tx, p)
	}
	b.spareCredits = nil
}
