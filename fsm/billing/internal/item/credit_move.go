package item

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// This file moves credits that no longer fit their item, for example after a void. Such a credit is "spare" until it is
// applied to another charge. Any part that finds no charge is "unused". The bill records the unused amount, so that
// undoing the credit does not charge the project for it.

// LooseCredit is an amount of a credit that covers no item.
type LooseCredit struct {
	funds.Credit
	bill.Debt
}

func (c *LooseCredit) fields(f kv.Fields) kv.Fields {
	return schema.BigField(&c.Amount, f.With(c.Credit.Fields).Text(&c.Asset).Uint8(&c.Scale))
}

func (b *Bill) looseCredit(from *Item, p CreditPart) LooseCredit {
	ownFunds := b.FundsOf(from)
	return LooseCredit{p.Credit, bill.Debt{Asset: ownFunds.Asset, Scale: ownFunds.Scale, Amount: p.Amount}}
}

type spareCredit struct {
	LooseCredit
	// usageMonth is the usage month of the item that the credit has left.
	usageMonth int64
}

// ChangeUnusedCredit adds an amount, which may be negative, to what is unused of a credit.
func (b *Bill) ChangeUnusedCredit(c LooseCredit, by *big.Int) {
	b.UnusedCredits = slices.Clone(b.UnusedCredits)
	c.Amount = by
	isSame := func(old LooseCredit) bool { return old.ID == c.ID && old.Asset == c.Asset }
	if i := slices.IndexFunc(b.UnusedCredits, isSame); i >= 0 {
		c.Amount = schema.Add(b.UnusedCredits[i].Amount, by)
		b.UnusedCredits = slices.Delete(b.UnusedCredits, i, i+1)
	}
	if c.Amount.Sign() > 0 && len(b.UnusedCredits) < funds.MaxCredits {
		b.UnusedCredits = append(b.UnusedCredits, c)
	}
}

// HasSpareCredit reports whether the bill has just lost a credit that the month's other charges may take.
func (b *Bill) HasSpareCredit() bool { return len(b.spareCredits) > 0 }

// moveSpareCredits gives the spare credits to some trimmed bills, and leaves the rest spare. It calls
// onMoved for each amount that goes to another bill.
func (b *Bill) moveSpareCredits(to []*Bill, onMoved func(spareCredit, *big.Int)) (covered []CoveredAmount) {
	for i := 0; i < len(b.spareCredits); i++ { // a day's credit can make one of the month spare
		kv.MeterOf(b.r).Charge(len(b.Items))
		spare := b.spareCredits[i]
		crediting := Crediting{Credit: spare.Credit, Reason: reasonReduced}
		rest := crediting.Cover(to, spare.Asset, spare.Amount)
		b.spareCredits[i].Amount = rest
		for _, part := range crediting.Covered {
			if part.Bill != b {
				onMoved(spare, part.Amount)
			}
		}
		covered = append(covered, crediting.Covered...)
	}
	b.spareCredits = slices.DeleteFunc(b.spareCredits, func(c spareCredit) bool { return c.Amount.Sign() == 0 })
	return covered
}

func (b *Bill) leaveSpareCreditsUnused() {
	for _, spare := range b.spareCredits {
		b.ChangeUnusedCredit(spare.LooseCredit, spare.Amount)
	}
	b.spareCredits = nil
}

// PassSpareCredits applies the spare credits to the month's trimmed bills, which the caller must then settle. The rest
// of a month-wide credit (Day is 0) refunds the month's purchases. A correction must be refused if this returns an
// error.
func (b *Bill) PassSpareCredits(tx *command.Tx, to []*Bill, cause *posting.Cause) (covered []CoveredAmount, refusal error) {
	offsetLoss := func(spare spareCredit, amount *big.Int) {
		p := b.NewPosting(posting.Credit, spare.Asset, amount)
		p.UsageMonth, p.Reason = spare.usageMonth, reasonReduced
		cause.Post(tx, p)
	}
	covered = b.moveSpareCredits(to, offsetLoss)

	var captures []funds.Capture
	if slices.ContainsFunc(b.spareCredits, func(c spareCredit) bool { return c.Day == 0 }) {
		captures = funds.Credit{}.CapturesFor(tx, b.Key.Project, b.Key.Resource, b.Key.Month)
		funds.SortCaptures(captures)
	}
	for i, spare := range b.spareCredits {
		if spare.Day == 0 {
			refundCause := cmp.Or(cause, &posting.Cause{Reason: reasonReduced})
			_, rest, err := spare.Refund(tx, captures, spare.Asset, spare.Amount, refundCause)
			offsetLoss(spare, schema.Sub(spare.Amount, rest))
			b.spareCredits[i].Amount = rest
			refusal = cmp.Or(refusal, err)
		}
	}
	b.leaveSpareCreditsUnused()
	return covered, refusal
}
