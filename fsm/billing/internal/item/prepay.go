package item

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
)

// Prepay pays up to maxAmount for a record's item from money that was reserved, and releases the rest of the
// reservation. Unlike a settlement it reads no other item, so it cannot know how the item will be rounded. It pays the
// lowest possible cost, and leaves any remaining minor unit to the next settlement.
func Prepay(tx *command.Tx, row *bill.Bill, versions priceplan.Versions, r *bill.Record, reservation *funds.Reservation, maxAmount *big.Int) (paid, stillDue money.Amount) {
	header := HeaderOf(tx, row.Key)
	it, _ := items.Get(tx, header.KeyOf(r))
	ownFunds := &header.Funds[it.Funds]
	cost := bill.CostOf(tx, versions, row.Key.Project, it.UsageMonth(), ownFunds.Tariff, it.Quantities)
	due := schema.Sub(&cost.Least, schema.Add(it.Carried, it.Covered()))

	sourcesBefore := len(header.Sources)
	amount := schema.ClampToAmount(schema.Min(maxAmount, due))
	paid = reservation.PayBill(tx, row.Key.Month, amount, func(hold *funds.Hold, part money.Amount) bool {
		source, isValid := ownFunds.sourceOf(tx, hold)
		step := row.NextStep()
		if !isValid || ledger.CaptureDeliveredFinal(tx, step, hold.Name, row.Purpose(false), part) != nil {
			return false
		}
		row.CountStep(tx, versions)

		payment := it.PaymentBy(header.AddSource(source), len(source.Accounts))
		account := slices.Index(source.Accounts, hold.Account)
		payment.Paid[account] = schema.Add(payment.Paid[account], part.Big())
		it.SetPayment(payment)

		p := posting.Posting{
			Kind: posting.Payment, UsageMonth: it.UsageMonth(), Project: tree.Ref{Path: row.ProjectPath, NodeID: row.Key.Project},
			Resource: row.ResourcePath, Account: hold.Account, Asset: ownFunds.Asset, Amount: part.Big(), Step: step,
		}
		if p.UsageMonth != row.Key.Month || header.IsClosed {
			p.Reason, p.Jobs = ReasonLate, []string{r.ID}
		}
		var routine *posting.Cause
		routine.Post(tx, p)
		return true
	})
	stillDue = schema.SubOrZero(schema.ClampToAmount(due), paid)
	if paid.IsZero() {
		return paid, stillDue
	}
	// Trim must see a later void as a fall in the cost, which lowers a write-off before it refunds anything.
	it.SettledCost = schema.Max(schema.OrZero(it.SettledCost), it.Covered())
	items.Put(tx.Tx, it)
	bill.Table.Put(tx.Tx, *row)
	if len(header.Sources) > sourcesBefore {
		headers.Put(tx.Tx, header)
	}
	return paid, stillDue
}

// sourceOf returns the allocation or payer that a hold belongs to. ok is false if that source is not among the item's
// funds, which happens if the dates of the funds have changed since the money was reserved.
func (ownFunds *Funds) sourceOf(r kv.Reader, hold *funds.Hold) (source fill.Source, ok bool) {
	if hold.Budget.Payer != "" {
		return ownFunds.Payer(), hold.Budget.Payer == ownFunds.Project.Path && slices.Contains(ownFunds.Accounts, hold.Account)
	}
	a, _ := funds.AllocationOfAccount(r, hold.Account.ID)
	return AllocationSource(&a), slices.Contains(ownFunds.Allocations, a.ID)
}
