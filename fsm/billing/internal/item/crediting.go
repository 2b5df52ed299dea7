package item

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
)

// Crediting applies one credit to the items of bills. The credit is for a whole month (Day is 0), for one day, or for
// one record. The bills must be trimmed beforehand (see Bill.Trim), and settled afterwards.
type Crediting struct {
	funds.Credit
	Reason string
	// For a credit of one record, only is the record's item and of is its usage. Otherwise both are nil.
	only *Item
	of   *creditedUsage
	// Covered lists the debts that were cancelled and the payments that were replaced, in order.
	Covered []CoveredAmount
}

// CoveredAmount is an amount of an item that no longer has to be paid. It can be 0.
type CoveredAmount struct {
	Bill   *Bill
	Item   *Item
	OfDebt bool
	Amount *big.Int
}

func (c *Crediting) isFor(it *Item) bool {
	if c.only != nil {
		return it == c.only
	}
	return c.Day == 0 || it.EndsOn(c.Day)
}

func (it *Item) paidOrDue() *big.Int { return schema.Add(it.Paid(), it.Due()) }

// displaceableIn returns how much of an item is covered by movable month-wide credits. A credit for a day can displace
// those, because they can move to other days. For a month-wide credit it returns 0.
func (c *Crediting) displaceableIn(it *Item) *big.Int {
	return it.sumCredits(func(p CreditPart) bool { return c.Day != 0 && p.Day == 0 && p.Moves })
}

func (c *Crediting) roomIn(it *Item) *big.Int {
	if !c.isFor(it) {
		return new(big.Int)
	}
	return schema.Add(it.paidOrDue(), c.displaceableIn(it))
}

// Room returns how much of a bill the credit can cover.
func (c *Crediting) Room(b *Bill) (room []bill.Debt) {
	whole := b.SumByAsset(func(it *Item) *big.Int { return schema.Add(it.paidOrDue(), c.displaceableIn(it)) }) // less negative costs
	for _, d := range b.SumByAsset(c.roomIn) {
		d.Amount = schema.Min(d.Amount, bill.DebtIn(whole, d.Asset))
		if d.Amount.Sign() > 0 {
			room = append(room, d)
		}
	}
	return room
}

// Cover cancels debts and then replaces payments, newest item first. It returns what is left of the amount.
func (c *Crediting) Cover(bills []*Bill, asset string, amount *big.Int) (rest *big.Int) {
	var newestFirst []CoveredAmount
	for _, b := range bills {
		for _, it := range slices.Backward(b.ItemsIn(asset)) {
			if c.roomIn(it).Sign() > 0 && c.IsForPlan(b.Key.Plan) {
				newestFirst = append(newestFirst, CoveredAmount{Bill: b, Item: it})
			}
		}
	}
	slices.SortStableFunc(newestFirst, func(a, b CoveredAmount) int { return cmp.Compare(b.Item.Key.LastDay, a.Item.Key.LastDay) })

	rest = amount
	for _, next := range newestFirst {
		next.OfDebt = true
		next.Amount = schema.Min(rest, schema.AtLeastZero(next.Item.Due()))
		c.applyTo(next)
		rest = schema.Sub(rest, next.Amount)
	}
	for _, next := range newestFirst {
		next.Amount = schema.Min(rest, next.Item.paidOrDue())
		c.applyTo(next)
		rest = schema.Sub(rest, next.Amount)
	}
	for _, next := range newestFirst {
		rest = schema.Sub(rest, c.displace(next.Bill, next.Item, rest))
	}
	return rest
}

func (c *Crediting) applyTo(one CoveredAmount) {
	one.Bill.ChangeCredit(one.Item, CreditPart{Credit: c.Credit, OfDebt: one.OfDebt, of: c.of}, one.Amount, c.Reason)
	c.Covered = append(c.Covered, one)
}

// displace replaces up to an amount of an item's month-wide credits with this credit, and returns the amount replaced.
// The replaced credits become spare, to be applied to other charges.
func (c *Crediting) displace(b *Bill, it *Item, amount *big.Int) *big.Int {
	amount = schema.Min(amount, c.displaceableIn(it))
	for _, spare := range b.reduceCredits(it, amount) {
		b.ChangeCredit(it, CreditPart{Credit: c.Credit, OfDebt: spare.OfDebt, InPlaceOf: spare.ID, of: c.of}, spare.Amount, c.Reason)
	}
	return amount
}
