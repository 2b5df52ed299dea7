package item

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// A credit reduces what a project pays for an item (the usage of a bill with the same days and funds). Each item lists
// its credits, so that a credit can move to another item when the cost falls, or be undone. Credits from before format 6
// are not listed, and never move.

// CreditPart is what one credit covers of an item.
type CreditPart struct {
	funds.Credit
	// OfDebt says that it cancelled a debt, and did not replace a payment.
	OfDebt bool
	Amount *big.Int
	// InPlaceOf identifies the month-wide credit that this part has displaced from the item, or is zero.
	InPlaceOf command.ID
	// of is the credited usage, or nil if the credit can move. Copies of the item share the pointer.
	of *creditedUsage
}

func (p *CreditPart) fields(f kv.Fields) kv.Fields {
	f = schema.BigField(&p.Amount, f.With(p.Credit.Fields, p.InPlaceOf.Fields).Bool(&p.OfDebt))
	if p.Moves {
		return f
	}
	if f.Reading() {
		p.of = &creditedUsage{}
	}
	return f.With(p.of.sums.fields).Text(&p.of.reason)
}

// LatestFirst sorts credit parts in the reverse of the order in which they were given.
func LatestFirst(a, b CreditPart) int {
	byDisplaced := funds.LatestFirst(funds.Credit{ID: a.InPlaceOf}, funds.Credit{ID: b.InPlaceOf})
	return cmp.Or(funds.LatestFirst(a.Credit, b.Credit), byDisplaced, schema.CompareBool(a.OfDebt, b.OfDebt))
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

// ChangeCredit changes one part of a credit by an amount, which may be negative. Any credit beyond the amount due
// replaces payments.
func (b *Bill) ChangeCredit(it *Item, part CreditPart, by *big.Int, reason string) {
	b.setWaiver(it, bill.Credited, schema.Add(it.Credited, by), reason)
	if by.Sign() == 0 || !part.IsRecorded() || b.IsDividing { // the conversion moves credits between items
		return
	}
	if by.Sign() > 0 {
		b.lastCredit = part.ID
	}
	it.credits = slices.Clone(it.credits)
	i := slices.IndexFunc(it.credits, func(p CreditPart) bool { return LatestFirst(p, part) == 0 })
	if i < 0 {
		i = len(it.credits)
		part.Amount = nil
		if part.isOfEverything() {
			part.of = &creditedUsage{sums: it.Quantities}
		}
		it.credits = append(it.credits, part)
	}
	it.credits[i].Amount = schema.Add(it.credits[i].Amount, by)
	if it.credits[i].Amount.Sign() == 0 {
		it.credits = slices.Delete(it.credits, i, i+1)
	}
}

// reduceCredits takes an amount off an item's credits: first month-wide credits that can move, then those for a day,
// then those that cannot move. The movable parts become spare, to be applied to other charges, and are returned.
func (b *Bill) reduceCredits(it *Item, amount *big.Int) (spare []CreditPart) {
	parts := it.CreditParts()
	slices.SortStableFunc(parts, func(x, y CreditPart) int {
		return cmp.Or(schema.CompareBool(!x.Moves, !y.Moves), cmp.Compare(x.Day, y.Day), LatestFirst(x, y))
	})
	for _, p := range b.lowerCredits(it, parts, amount) {
		if p.Moves {
			b.spareCredits = append(b.spareCredits, spareCredit{b.looseCredit(it, p), it.UsageMonth()})
			spare = append(spare, p)
		}
	}
	return spare
}

// lowerCredits takes up to an amount off some of an item's credits, in order, and returns what each has lost.
func (b *Bill) lowerCredits(it *Item, parts []CreditPart, amount *big.Int) (lost []CreditPart) {
	for _, p := range parts {
		p.Amount = schema.Min(p.Amount, amount)
		if p.Amount.Sign() > 0 {
			b.ChangeCredit(it, p, schema.Sub(nil, p.Amount), reasonReduced)
			amount = schema.Sub(amount, p.Amount)
			lost = append(lost, p)
		}
	}
	return lost
}

// HasCredits reports whether an item lists a credit, or has just lost one.
func (b *Bill) HasCredits() bool {
	return b.HasSpareCredit() || slices.ContainsFunc(b.Items, func(it *Item) bool { return len(it.credits) > 0 })
}
