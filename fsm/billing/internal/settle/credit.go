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
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// This file gives credits to bills. A credit cancels debts first, and then replaces payments, which are refunded. A bill
// is "trimmed" when nothing covers more than an item's cost. A credit that trimming removes from its item is "spare",
// and is applied to the other charges of the same month.

// Credit is a credit that a command gives to the bills of one project, resource and month.
type Credit struct {
	item.Crediting
	Cause *posting.Cause
	Bills []*item.Bill
	// Report, if not nil, is called for each refund, and with an empty account for each cancelled debt.
	Report func(account path.Path, asset string, amount *big.Int)
	// unrefunded has the payments that the credit has replaced, less the refunds.
	unrefunded schema.Tally[billAsset]
}

// billAsset is one asset of a bill.
type billAsset struct {
	bill  *item.Bill
	asset string
}

// OpenToCredit returns a trimmed bill for a Credit.
func OpenToCredit(tx *command.Tx, row *bill.Bill) *item.Bill {
	b := Open(tx, row)
	b.Trim()
	b.SeparateRounding(tx)
	return b
}

// ParseCredit reads the amount of a credit.
func ParseCredit(text string, scale uint8) (money.Amount, error) {
	amount, err := money.Parse(text, scale)
	if err == nil && amount.IsZero() {
		return amount, fault.Invalid.New("the amount must be more than 0")
	}
	return amount, err
}

// Give covers up to an amount of the bills, and returns the rest.
func (c *Credit) Give(tx *command.Tx, asset string, amount *big.Int) (rest *big.Int, err error) {
	c.Reason, c.Covered = c.Cause.Reason, nil
	rest = c.Cover(c.Bills, asset, amount)
	return rest, c.recordCovered(tx, c.Covered)
}

// recordCovered posts the cancelled debts, and notes the replaced payments.
func (c *Credit) recordCovered(tx *command.Tx, covered []item.CoveredAmount) error {
	for _, one := range covered {
		asset := one.Bill.FundsOf(one.Item).Asset
		switch {
		case one.Amount.Sign() > 0 && len(one.Item.CreditParts()) > funds.MaxCredits:
			return fault.Exhausted.New("%s has reached the limit of %d credits for one day: undo some first", one.Bill.Row.ProjectPath, funds.MaxCredits)
		case one.OfDebt:
			c.postCancelled(tx, billAsset{one.Bill, asset}, one.Item.UsageMonth(), one.Amount)
		case slices.Contains(c.Bills, one.Bill):
			c.unrefunded.Add(billAsset{one.Bill, asset}, one.Amount)
		}
	}
	return nil
}

// Settle pays the refunds. If it returns an error, the command must be refused.
func (c *Credit) Settle(tx *command.Tx) error {
	moved, err := shareCreditsAmong(tx, c.Bills, c.Cause)
	if err = cmp.Or(err, c.recordCovered(tx, moved)); err != nil {
		return err
	}
	for _, b := range c.Bills {
		b.Explain(item.Explanation{Reason: c.Cause.Reason, IDs: c.Cause.Jobs})
		if err := Items(tx, b, c.Cause); err != nil {
			return err
		}
		for _, refund := range b.Refunded {
			c.report(refund.Account.Path, refund.Asset, refund.Amount)
			c.unrefunded.Add(billAsset{b, refund.Asset}, schema.Sub(nil, refund.Amount))
		}
	}
	// A replaced payment that was not refunded has paid other debts of the bill, so it is posted as a cancelled debt.
	for _, key := range c.unrefunded.Keys {
		if amount := c.unrefunded.Sums[key]; amount.Sign() > 0 {
			c.postCancelled(tx, key, key.bill.Key.Month, amount)
		}
	}
	return nil
}

func (c *Credit) postCancelled(tx *command.Tx, key billAsset, usageMonth int64, amount *big.Int) {
	c.report("", key.asset, amount)
	p := key.bill.NewPosting(posting.Credit, key.asset, amount)
	p.UsageMonth, p.Reason, p.Jobs = usageMonth, c.Cause.Reason, c.Cause.Jobs
	c.Cause.Post(tx, p)
}

func (c *Credit) report(account path.Path, asset string, amount *big.Int) {
	if c.Report != nil {
		c.Report(account, asset, amount)
	}
}

// ShareSpareCredits gives the credits that no longer fit a bill's items to all charges of its resource and month.
// It settles the other bills.
func ShareSpareCredits(tx *command.Tx, b *item.Bill, cause *posting.Cause) (refusal error) {
	if b.HasCredits() {
		b.Trim()
		_, refusal = shareCreditsAmong(tx, []*item.Bill{b}, cause)
		b.Trim()
	}
	return refusal
}

// shareCreditsAmong applies the spare credits of the opened bills to the month's charges, and returns the amounts that
// they now cover. A command that has opened and trimmed several bills of a month must call it before Items, which would
// otherwise open those bills a second time.
func shareCreditsAmong(tx *command.Tx, opened []*item.Bill, cause *posting.Cause) (moved []item.CoveredAmount, refusal error) {
	all := slices.Clone(opened)
	for slices.ContainsFunc(all, (*item.Bill).HasSpareCredit) {
		b := all[slices.IndexFunc(all, (*item.Bill).HasSpareCredit)]
		var month []*item.Bill
		for _, row := range bill.InMonth(tx, b.Key.Project, b.Key.Resource, "", b.Key.Month) {
			i := slices.IndexFunc(all, func(other *item.Bill) bool { return other.Key == row.Key })
			if i < 0 {
				i = len(all)
				all = append(all, OpenToCredit(tx, &row))
			}
			month = append(month, all[i])
		}
		covered, err := b.PassSpareCredits(tx, month, cause)
		moved = append(moved, covered...)
		refusal = cmp.Or(refusal, err)
	}
	for _, other := range all[len(opened):] {
		if cause != nil {
			other.Explain(item.Explanation{Reason: cause.Reason, IDs: cause.Jobs})
		}
		refusal = cmp.Or(refusal, other.Settle(tx, cause))
	}
	return moved, refusal
}
