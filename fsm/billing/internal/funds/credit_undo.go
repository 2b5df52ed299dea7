package funds

import (
	"math/big"
	"slices"
	"strconv"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/proto/fault"
)

// This file undoes credits on a capture, which records the payments that jobs or prepaid storage made without a bill.
// The credit refunded those payments, so undoing it charges the accounts again.

// UndoUnusedCredit takes back an amount of the Unused part of the capture's ith credit. No money moves.
func (c *Capture) UndoUnusedCredit(tx *command.Tx, i int, amount *big.Int) {
	c.Credits = slices.Clone(c.Credits)
	c.Credits[i].Unused = schema.SubOrZero(c.Credits[i].Unused, money.FromBig(amount))
	c.storeCredits(tx)
}

// UndoCredit charges an amount of the capture's ith credit again. A capture cannot have a debt, so it returns an
// error if an account cannot pay, and the command must then be refused.
func (c *Capture) UndoCredit(tx *command.Tx, i int, amount *big.Int, cause *posting.Cause) error {
	c.Payments = slices.Clone(c.Payments)
	for j, part := range c.takeCredit(i, amount) {
		if part.Sign() == 0 {
			continue
		}
		if err := c.chargeAgain(tx, &c.Credits[i], &c.Payments[j], money.FromBig(part), cause); err != nil {
			return err
		}
	}
	c.storeCredits(tx)
	return nil
}

func (c *Capture) chargeAgain(tx *command.Tx, credit *CapturedCredit, p *CapturedPayment, amount money.Amount, cause *posting.Cause) error {
	c.Refunds++
	step := c.Key.name + "/charge/" + schema.MonthName(c.Key.month) + "/" + strconv.FormatUint(c.Refunds, 10)
	from, hasPaid := c.collectRefund(tx, step, credit, p.Account, amount)
	if !hasPaid {
		name := acl.NamesFor(tx, &tx.Caller, tx.Time).Of(from.Path)
		return fault.Insufficient.New("cannot undo the credit, because %s cannot pay %s %s for %s: check its balance, and that neither it nor the revenue account is frozen", name, amount.Format(c.Scale), c.Asset, c.Purpose.Kind).With("path", name)
	}
	p.Amount = schema.AddAmounts(p.Amount, amount)
	if p.Of.Find(tx) != nil {
		BudgetAt(p.Of.Path, p.Month, c.Asset).SpendFrom(tx, p.Account, amount)
	}
	if allocation, ok := AllocationOfAccount(tx, p.Account.ID); ok {
		allocation.UpdateFor(tx, cause)
	}
	ledger.Expense{Purpose: c.Purpose, Account: from.Path, Asset: c.Asset, Amount: amount, Reason: cause.Reason}.Record(tx)
	payment := c.newPosting(posting.Payment, amount.Big(), cause)
	payment.Account, payment.InPlaceOf, payment.Step = from, p.Account, step
	cause.PostUnbilled(tx, payment)
	return nil
}

// collectRefund takes a credit's refund back from the account that received it, which is not always the account that
// had paid. It returns that account, and whether it has paid the whole amount.
func (c *Capture) collectRefund(tx *command.Tx, step string, credit *CapturedCredit, paid project.Paying, amount money.Amount) (from project.Paying, ok bool) {
	description := "Undone credit of " + c.describe()
	for _, d := range credit.diverted {
		if d.Paid == paid {
			d.Amount = amount // the credit's Refunds limit it
			return d.To, d.Collect(tx, step, description, c.Payee, amount) == amount
		}
	}
	if allocation, ok := AllocationOfAccount(tx, paid.ID); ok {
		allocation.Reclaim(tx, amount)
		allocation.Store(tx)
	}
	areOpen := IsOpen(tx, paid) && IsOpen(tx, c.Payee)
	return paid, areOpen && ledger.PayInFull(tx, step, description, paid.Path, c.Payee.Path, amount) == nil
}
