package convert

import (
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
)

// This file converts a format 4 bill to items. Format 4 divided a bill into parts, each with its own funds (allocations
// and a payer). Each part becomes one Undivided item: an item whose usage is not yet assigned to days.

// IsPending reports whether a bill has yet to be converted.
func IsPending(r kv.Reader, row *bill.Bill, versions priceplan.Versions, now int64) bool {
	return !isFinished(r) && !item.HasHeader(r, row.Key) && format4.HasState(r, row, versions, now)
}

// Ensure converts a bill unless that has been done. It must be called before the bill or its lines change.
func Ensure(tx *command.Tx, key schema.BillKey, paths schema.Paths, versions priceplan.Versions) {
	if isFinished(tx) {
		return
	}
	row := bill.StoredOrEmpty(tx, key, paths)
	if !IsPending(tx, &row, versions, tx.Time) {
		return
	}
	old := format4.Evaluate(tx, &row, versions, tx.Time)
	old.Store(tx) // Divide reads the order of its payments
	b := item.New(tx, &row, versions, tx.Time, headerOf(old))
	for i := range old.Parts {
		addPart(tx, b, old, i)
	}
	addRefunds(tx, b, old)
	b.Store(tx)
	postOpening(tx, b)
}

// headerOf builds the item header of a format 4 bill. It splits each segment, a period in which gauges accrued to one
// part, into stretches that end at midnight or at a change of funds (a cut).
func headerOf(old *format4.State) item.Header {
	header := item.Header{Key: old.Bill.Key, Sealed: old.Sealed, Known: old.Known, WhyWrittenOff: old.WhyWrittenOff, IsDividing: true}
	for _, part := range old.Parts {
		header.Funds = append(header.Funds, item.Funds{Snapshot: part.Funds, Inherited: part.Inherited})
		header.Cuts = append(header.Cuts, old.Timeline().ChangesIn(part.Used)...)
	}
	slices.Sort(header.Cuts)
	header.Cuts = slices.Compact(header.Cuts)
	for i, segment := range old.Segments {
		from, until := old.SegmentRange(i)
		for at := from; at == from || at < until; at = nextCut(header.Cuts, at) {
			header.Stretches = append(header.Stretches, item.Stretch{From: at, Part: segment.Part, Funds: segment.Part})
		}
	}
	header.IsClosed = old.Now > schema.ClosesAt(old.R, header.Key.Month)
	if header.IsClosed {
		header.ClosedCharges = old.WithoutCorrections(old.R, old.Charges)
	}
	return header
}

// nextCut returns the first cut or midnight after a time.
func nextCut(cuts []int64, after int64) int64 {
	if i, _ := slices.BinarySearch(cuts, after+1); i < len(cuts) {
		return min(cuts[i], calendar.NextDay(after))
	}
	return calendar.NextDay(after)
}

func undividedKey(b *item.Bill, part uint32) item.Key {
	return item.Key{Bill: b.Key, Part: part, Kind: item.Undivided}
}

// addPart adds the Undivided item of part i, with the part's usage, credits, write-offs, payments and owed shares.
func addPart(tx *command.Tx, b *item.Bill, old *format4.State, i int) {
	part := &old.Parts[i]
	it := b.Add(item.Item{Key: undividedKey(b, uint32(i)), Funds: uint32(i), Time: part.Used})
	it.Quantities, it.Carried = old.UsageOf(i)
	it.SettledCost = schema.AtLeastZero(old.Costs[i])
	for _, entry := range slices.Concat(part.Coverages...) {
		switch entry.Kind {
		case bill.Credited:
			it.Credited = schema.Add(it.Credited, entry.Amount)
		case bill.WrittenOff:
			it.WrittenOff = schema.Add(it.WrittenOff, entry.Amount)
		case bill.Paid:
			source := sourceOf(tx, b.Key, part, entry.PaidBy)
			p := it.PaymentBy(b.AddSource(source), len(source.Accounts))
			j := slices.Index(source.Accounts, entry.Account)
			p.Paid[j] = schema.Add(p.Paid[j], entry.Amount)
			it.SetPayment(p)
		}
	}
	if own := b.FundsOf(it); len(own.Shares) > 0 {
		p := it.PaymentBy(b.AddSource(own.Payer()), len(own.Accounts))
		p.Owed = old.Dues(i)
		it.SetPayment(p)
	}
}

// sourceOf returns the source of a payment, of which format 4 stored only the account and the budget.
func sourceOf(r kv.Reader, key schema.BillKey, part *format4.FundedPart, by bill.PaidBy) fill.Source {
	used := schema.TimeRange{First: part.Used.First, Last: max(part.Used.Last, key.Month)}
	// A payment that counted against no budget came from an allocation, or from an account that an admin named.
	if by.Of.Path == "" {
		a, isAllocation := funds.AllocationOfAccount(r, by.Account.ID)
		if isAllocation && (slices.Contains(part.Funds.Allocations, a.ID) || used.Overlaps(a.Start, a.End)) {
			return item.AllocationSource(&a)
		}
		return namedSource(r, by.Account, part.Funds.Asset)
	}
	if by.Of == part.Funds.Project && slices.Contains(part.Funds.Accounts, by.Account) {
		return (&item.Funds{Snapshot: part.Funds}).Payer()
	}
	for _, payer := range project.OwnPayers(r, by.Of.Path) {
		if used.Overlaps(payer.From, payer.Until) && slices.Contains(payer.Accounts, by.Account) {
			return item.PayerSource(by.Of, &payer)
		}
	}
	return item.PayerSource(by.Of, &project.Payer{Accounts: []project.Paying{by.Account}, Asset: part.Funds.Asset, MonthlyBudget: money.Max})
}

func namedSource(r kv.Reader, account project.Paying, asset string) fill.Source {
	source := fill.Source{Asset: asset, Accounts: []project.Paying{account}}
	if a, isAllocation := funds.AllocationOfAccount(r, account.ID); isAllocation {
		source = item.AllocationSource(&a)
	}
	source.Kind = fill.ByHand
	return source
}

// addRefunds keeps the refunds that are owed.
func addRefunds(tx *command.Tx, b *item.Bill, old *format4.State) {
	var owed schema.Tally[project.Paying]
	for _, refund := range old.Refunds {
		owed.Add(refund.Account, refund.Amount)
		b.AddSource(namedSource(tx, refund.Account, refund.Asset))
		if refund.Of.Find(tx) != nil {
			b.BudgetedRefunds = append(b.BudgetedRefunds, item.BudgetedRefund(refund))
		}
	}
	for _, account := range owed.Keys {
		b.Refunds = append(b.Refunds, item.Refund{Account: account, Amount: owed.Sums[account], IsConverted: true})
	}
}

// postOpening adds the bill's earlier payments, refunds and write-offs to the monthly files. The payments are read from
// the ledger, because earlier formats sent the refund of a closed account to a different account.
func postOpening(tx *command.Tx, b *item.Bill) {
	var net schema.Tally[project.Paying]
	assets := make(map[project.Paying]string)
	for step := uint64(1); step <= b.Row.Steps; step++ {
		for _, p := range ledger.PaymentsOf(tx, b.Row.StepName(step)) {
			account := project.Paying{ID: p.DebitID, Path: p.Debit}
			amount := p.Amount.Big()
			if bill.IsRefund(b.Versions, p) {
				account = project.Paying{ID: p.CreditID, Path: p.Credit}
				amount = schema.Sub(nil, amount)
			}
			net.Add(account, amount)
			assets[account] = p.Asset
		}
	}
	for _, account := range net.Keys {
		p := b.NewPosting(posting.Payment, assets[account], net.Sums[account])
		p.Account = account
		if p.Amount.Sign() < 0 {
			p.Kind = posting.Refund
		}
		posting.PostOpening(tx, p)
	}
	for _, it := range b.Items {
		p := b.NewPosting(posting.WriteOff, b.FundsOf(it).Asset, it.WrittenOff)
		p.Reason = b.WhyWrittenOff
		posting.PostOpening(tx, p)
	}
}
