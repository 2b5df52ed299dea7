package settle

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
)

// This file takes back credits. A credit can cover items (the daily usage on a bill) and captures (payments for
// purchases that have no bill, such as jobs). The part of a credit that covers nothing is "unused".

// GivenCredit is what a credit covers of an item or a capture, or its unused part.
type GivenCredit struct {
	item.CreditPart
	Asset string
	Scale uint8
	// Item is nil for a capture, and for what is unused.
	Item *item.Item
	// plan is that of the bill or capture.
	plan     string
	bill     *item.Bill
	isUnused bool
	// takeBack takes back an amount of it.
	takeBack func(*big.Int) error
}

// Undo takes back credits of one project, resource and month.
type Undo struct {
	tx    *command.Tx
	cause *posting.Cause
	bills []*item.Bill
	// given is in the reverse of the order in which they were given, so that undoing 450 of 500 has the same
	// result as a credit of 50.
	given []*GivenCredit
}

// OpenUndo reads the credits.
func OpenUndo(tx *command.Tx, project, resource uint64, month int64, cause *posting.Cause) (*Undo, error) {
	u := &Undo{tx: tx, cause: cause}
	for _, row := range slices.Backward(bill.InMonth(tx, project, resource, "", month)) {
		if row.Exists(tx) { // a removed project is never charged again
			b := Open(tx, &row)
			b.Trim()
			u.bills = append(u.bills, b)
		}
	}
	if _, err := shareCreditsAmong(tx, u.bills, cause); err != nil {
		return nil, err
	}
	captures := funds.Credit{}.CapturesFor(tx, project, resource, month)
	funds.SortCaptures(captures)
	for i := range captures {
		u.addCapture(&captures[i])
	}
	for _, b := range u.bills {
		u.addBill(b)
	}
	slices.SortStableFunc(u.given, func(a, b *GivenCredit) int {
		return cmp.Or(funds.LatestFirst(a.Credit, b.Credit), schema.CompareBool(!a.isUnused, !b.isUnused),
			item.LatestFirst(a.CreditPart, b.CreditPart), cmp.Compare(a.LastDay(), b.LastDay()))
	})
	return u, nil
}

// LastDay returns the last day of the credited item, or 0 if there is no item.
func (g *GivenCredit) LastDay() uint32 {
	if g.Item == nil {
		return 0
	}
	return g.Item.Key.LastDay
}

func (u *Undo) addCapture(c *funds.Capture) {
	for i, credit := range c.Credits {
		used := GivenCredit{Asset: c.Asset, Scale: c.Scale, plan: c.Purpose.Plan}
		used.Credit, used.Amount = credit.Credit, credit.Refunds.Sum()
		used.takeBack = func(amount *big.Int) error { return c.UndoCredit(u.tx, i, amount, u.cause) }

		unused := used
		unused.isUnused, unused.Amount = true, credit.Unused.Big()
		unused.takeBack = func(amount *big.Int) error {
			c.UndoUnusedCredit(u.tx, i, amount)
			return nil
		}
		u.given = append(u.given, &used, &unused)
	}
}

func (u *Undo) addBill(b *item.Bill) {
	for _, credit := range b.UnusedCredits {
		unused := GivenCredit{Asset: credit.Asset, Scale: credit.Scale, plan: b.Key.Plan, isUnused: true}
		unused.Credit, unused.Amount = credit.Credit, credit.Amount
		unused.takeBack = func(amount *big.Int) error {
			b.ChangeUnusedCredit(credit, schema.Sub(nil, amount))
			return nil
		}
		u.given = append(u.given, &unused)
	}
	for _, it := range b.Items {
		own := b.FundsOf(it)
		for _, part := range it.CreditParts() {
			used := GivenCredit{CreditPart: part, Asset: own.Asset, Scale: own.Scale, Item: it, plan: b.Key.Plan, bill: b}
			used.takeBack = func(amount *big.Int) error {
				b.UndoCredit(it, part, amount, u.cause.Reason)
				return nil
			}
			u.given = append(u.given, &used)
		}
	}
}

// Select returns the matching credits of a plan or, with "", of all plans.
func (u *Undo) Select(plan string, matches func(*GivenCredit) bool) []*GivenCredit {
	return slices.DeleteFunc(slices.Clone(u.given), func(g *GivenCredit) bool {
		return g.Amount.Sign() == 0 || plan != "" && plan != g.plan || !matches(g)
	})
}

// SumCredits returns their total in each asset.
func SumCredits(selected []*GivenCredit) (sums []bill.Debt) {
	for _, g := range selected {
		sums = bill.AddDebt(sums, bill.Debt{Asset: g.Asset, Scale: g.Scale, Amount: g.Amount})
	}
	return sums
}

// Take takes back up to an amount of some credits, in order. If it returns an error, the command must be refused.
func (u *Undo) Take(selected []*GivenCredit, asset string, amount *big.Int) error {
	for _, g := range selected {
		part := schema.Min(amount, g.Amount)
		if g.Asset != asset || part.Sign() == 0 {
			continue
		}
		if err := cmp.Or(g.takeBack(part), u.restoreDisplaced(g, part)); err != nil {
			return err
		}
		g.Amount = schema.Sub(g.Amount, part)
		amount = schema.Sub(amount, part)
	}
	return nil
}

// restoreDisplaced handles an undone credit that had pushed a month-wide credit off its item. It moves up to an amount
// of the month-wide credit back to that item.
func (u *Undo) restoreDisplaced(undone *GivenCredit, amount *big.Int) error {
	if undone.InPlaceOf == (command.ID{}) {
		return nil
	}
	moved := u.Select("", func(g *GivenCredit) bool {
		return g.ID == undone.InPlaceOf && g.Item != undone.Item && g.LastDay() <= undone.LastDay()
	})
	if len(moved) == 0 {
		return nil
	}
	amount = schema.Min(amount, bill.DebtIn(SumCredits(moved), undone.Asset))
	undone.bill.ChangeCredit(undone.Item, item.CreditPart{Credit: moved[0].Credit, OfDebt: undone.OfDebt}, amount, u.cause.Reason)
	return u.Take(moved, undone.Asset, amount)
}

// Settle collects what has become due.
func (u *Undo) Settle() {
	for _, b := range u.bills {
		b.Price()
		b.Trim()
	}
	_, _ = shareCreditsAmong(u.tx, u.bills, u.cause) // only rounding can cause a refund, which may wait
	for _, b := range u.bills {
		_ = Items(u.tx, b, u.cause)
	}
}
