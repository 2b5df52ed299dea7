package item

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/fsm/project"
)

// This file undoes credits. If a credit's refund could not go to the account that had paid, it was "diverted" to a
// substitute account. Undoing the credit collects that money from the substitute first.

type creditInAsset struct {
	id    command.ID
	asset string
}

// UndoCredit takes back an amount of a part of a credit. The bill must then be priced and settled.
func (b *Bill) UndoCredit(it *Item, part CreditPart, amount *big.Int, reason string) {
	b.ChangeCredit(it, part, schema.Sub(nil, amount), reason)
	b.Explain(Explanation{Reason: reason, Charges: true})
	b.undoneCredits.Add(creditInAsset{part.ID, b.FundsOf(it).Asset}, amount)
}

// noteDiverted records which substitute received an account's refund, if the refund comes from a credit.
func (s *settlement) noteDiverted(a *account) {
	if a.refundedTo != a.Paying && s.lastCredit != (command.ID{}) && len(s.diverted) < funds.MaxCredits {
		d := funds.DivertedRefund{Credit: s.lastCredit, Paid: a.Paying, To: a.refundedTo, Amount: schema.ClampToAmount(a.refunded)}
		s.diverted = append(slices.Clip(s.diverted), d)
	}
}

// collectableAmount returns how much of a diverted refund has been undone, and not collected yet.
func (s *settlement) collectableAmount(d *funds.DivertedRefund, asset string) money.Amount {
	undone := schema.OrZero(s.undoneCredits.Sums[creditInAsset{d.Credit, asset}])
	return schema.MinAmount(d.Amount, schema.ClampToAmount(undone))
}

// divertedFrom returns the refunds of the undone credits that went to a substitute instead of account a.
func (s *settlement) divertedFrom(a *account) (found []*funds.DivertedRefund) {
	s.diverted = slices.Clone(s.diverted)
	for i, d := range s.diverted {
		if d.Paid == a.Paying && !s.collectableAmount(&d, a.asset).IsZero() {
			found = append(found, &s.diverted[i])
		}
	}
	return found
}

// collectDiverted collects up to an amount from the substitutes of an account, and counts it as that account's payment.
// It returns the amount that remains to be collected.
func (s *settlement) collectDiverted(a *account, revenue project.Paying, amount money.Amount) (rest money.Amount) {
	for _, d := range s.divertedFrom(a) {
		most := schema.MinAmount(amount, s.collectableAmount(d, a.asset))
		moved := d.Collect(s.tx, s.Row.NextStep(), s.Row.Purpose(false), revenue, most)
		s.undoneCredits.Add(creditInAsset{d.Credit, a.asset}, schema.Sub(nil, moved.Big()))
		s.countStep(a)
		a.transferred = schema.Add(a.transferred, moved.Big())
		a.fromOthers = schema.Add(a.fromOthers, moved.Big())
		amount = schema.SubOrZero(amount, moved)

		p := s.NewPosting(posting.Payment, a.asset, moved.Big())
		p.Account, p.InPlaceOf = d.To, a.Paying
		p.Step, p.Reason = a.lastStep, s.explanation.Reason
		s.cause.Post(s.tx, p)
	}
	return amount
}
