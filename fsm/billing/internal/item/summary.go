package item

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
)

// The methods in this file add up a bill's items for queries and reports. They expect a trimmed bill: one in which no
// item's payments, credits and write-offs exceed its cost. See Bill.Trim.

// SumByAsset adds up an amount of each item, which must not be negative.
func (b *Bill) SumByAsset(amountOf func(*Item) *big.Int) (all []bill.Debt) {
	for _, it := range b.Items {
		if amount := amountOf(it); amount.Sign() > 0 {
			ownFunds := b.FundsOf(it)
			all = bill.AddDebt(all, bill.Debt{Asset: ownFunds.Asset, Scale: ownFunds.Scale, Amount: amount})
		}
	}
	return all
}

// Debts returns what is due in each asset.
func (b *Bill) Debts() []bill.Debt { return b.SumByAsset((*Item).Due) }

// DueFrom returns the amount due for the items whose funds have the index own in Header.Funds.
func (b *Bill) DueFrom(own uint32) *big.Int {
	sum := new(big.Int)
	for _, it := range b.Items {
		if it.Funds == own {
			sum.Add(sum, it.Due())
		}
	}
	return sum
}

// OwesRefund reports whether some money has yet to be returned.
func (b *Bill) OwesRefund() bool { return len(b.releasedPayments()) > 0 }

// Payments returns each account's payments, less refunds. Before the bill is trimmed, they match the amounts that the
// budgets have counted.
func (b *Bill) Payments() (all []bill.Payment) {
	var sums schema.Tally[bill.Payment]
	for _, it := range b.Items {
		for _, p := range it.Payments {
			source := &b.Sources[p.Source]
			key := bill.Payment{Bill: b.Key, Asset: source.Asset}
			if source.Kind == fill.Payer {
				key.Of = source.Of
			}
			for j, paid := range p.Paid {
				key.Account = source.Accounts[j]
				if paid.Sign() != 0 {
					sums.Add(key, paid)
				}
			}
		}
	}
	for _, p := range sums.Keys {
		p.Amount = sums.Sums[p]
		all = append(all, p)
	}
	return append(all, b.releasedPayments()...)
}

func (b *Bill) releasedPayments() (all []bill.Payment) {
	for from, source := range b.eachAccount {
		if amount := b.released.Of(from); amount.Sign() != 0 {
			all = append(all, bill.Payment{Bill: b.Key, PaidBy: bill.PaidBy{Account: from}, Asset: source.Asset, Amount: amount})
		}
	}
	return all
}

// Summary returns the bill as its readers need it.
func (b *Bill) Summary() *bill.Summary {
	s := &bill.Summary{Charges: b.Charges, Payments: b.Payments(), WhyWrittenOff: b.WhyWrittenOff}
	ownLines := b.Charges
	if b.IsClosed {
		ownLines = b.ClosedCharges
	}
	s.AsBilled = slices.Concat(ownLines, b.Row.CorrectionsOfEarlierMonths(b.r))
	debts := b.Debts()
	for _, it := range b.Items {
		ownFunds := b.FundsOf(it)
		if !ownFunds.IsCharged() {
			continue
		}
		sums := s.BalanceIn(ownFunds.Asset)
		sums.Due = bill.DebtIn(debts, ownFunds.Asset)
		sums.Cost.Add(sums.Cost, it.Cost)
		sums.WrittenOff.Add(sums.WrittenOff, schema.OrZero(it.WrittenOff))
		sums.Credited.Add(sums.Credited, schema.OrZero(it.Credited))
		if it.Cost.Sign() < 0 {
			sums.RefundDue.Sub(sums.RefundDue, it.Cost)
		}
		if !ownFunds.IsEmpty() || ownFunds.Inherited || sums.Due.Sign() == 0 {
			sums.Payer = ownFunds.Project.Path
		}
	}
	for _, p := range s.Payments {
		sums := s.BalanceIn(p.Asset)
		sums.Paid.Add(sums.Paid, p.Amount)
	}
	for _, p := range b.releasedPayments() {
		sums := s.BalanceIn(p.Asset)
		sums.RefundDue.Add(sums.RefundDue, p.Amount)
	}
	return s
}

// AllowanceShare returns the part of the bill's debt that the funds of an allowance (money reserved for Slurm jobs) may
// pay, and the amount paid for the items that the allowance's project funds. Debts from before these funds are left out,
// so that they do not keep jobs from starting.
func (b *Bill) AllowanceShare(state *funds.AllowanceState) (due, paid *big.Int) {
	due, paid = new(big.Int), new(big.Int)
	for _, it := range b.ItemsIn(state.Asset) {
		ownFunds := b.FundsOf(it)
		if ownFunds.Project.NodeID != state.Key.Project {
			continue
		}
		paid.Add(paid, it.Paid())
		if it.Due().Sign() > 0 && state.MayPay(ownFunds.Accounts, it.Time) &&
			!state.IsPaidSeparately(b.r, b.Row.ResourcePath, b.Key.Month, ownFunds.Accounts) {
			due.Add(due, it.Due())
		}
	}
	return due, paid
}

// FallsShort reports whether the next settlement is expected to leave a debt.
func (b *Bill) FallsShort() bool {
	s := b.beginSettlement(nil, nil)
	for _, a := range s.accounts {
		if a.allocation == nil {
			s.money.Free[a.Paying] = funds.AmountsOf(b.r, a.Paying, b.now).Reservable.Big()
		}
	}
	result, _ := s.fill()
	return slices.ContainsFunc(result.Items, func(it fill.Item) bool { return it.Due().Sign() > 0 })
}

// FundsOfRecord returns the funds that a counted or voided record is charged to.
func (b *Bill) FundsOfRecord(r *bill.Record) *funds.Snapshot {
	undivided := Key{Bill: b.Key, Part: r.Part, Kind: Undivided} // if it was voided before the conversion
	for _, key := range []Key{b.KeyOf(r), undivided} {
		it := b.Find(key)
		if b.HasOnlyTotals {
			it = items.Ref(b.r, key)
		}
		if it != nil {
			return &b.FundsOf(it).Snapshot
		}
	}
	return &funds.Snapshot{}
}
