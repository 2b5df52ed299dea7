package funds

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/project"
)

// DivertedRefund is a credit's refund that went to the account To instead of Paid, the account that had paid, because
// Paid was closed or frozen.
type DivertedRefund struct {
	Credit   command.ID
	Paid, To project.Paying
	Amount   money.Amount
}

// Fields implements [kv.Layout].
func (d *DivertedRefund) Fields(f kv.Fields) kv.Fields {
	return f.With(d.Credit.Fields, d.Paid.Fields, d.To.Fields).Amount(&d.Amount)
}

// Collect moves up to amount of the refund back to the revenue account, and returns how much moved. The caller must
// record the posting. If Paid belongs to an allocation, Collect changes it, so the caller must read it again.
func (d *DivertedRefund) Collect(tx *command.Tx, step, description string, revenue project.Paying, amount money.Amount) money.Amount {
	amount = schema.MinAmount(amount, d.Amount)
	if amount.IsZero() {
		return amount
	}
	moved := TransferUpTo(tx, step, description, d.To, revenue, amount)
	d.Amount = schema.SubOrZero(d.Amount, moved)
	if allocation, ok := AllocationOfAccount(tx, d.Paid.ID); ok {
		allocation.uncountRefundTo(d.To, moved)
		allocation.Store(tx)
	}
	return moved
}

// uncountRefundTo reverses countRefundTo.
func (a *Allocation) uncountRefundTo(to project.Paying, amount money.Amount) {
	if to == a.Source {
		ofReturned := schema.MinAmount(amount, a.Returned)
		a.Returned = schema.SubOrZero(a.Returned, ofReturned)
		amount = schema.SubOrZero(amount, ofReturned)
	}
	a.Granted = schema.AddAmounts(a.Granted, amount)
}
