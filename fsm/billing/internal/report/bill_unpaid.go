package report

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Suppose that a correction in April adds 5.00 to the closed bill of February. This file calls that a raise. The 5.00
// is owed on February's bill, but listed as a charge on April's. Until it is paid, a list of bills must show the charge
// and the debt in the same row, or April's bill would appear to be paid.

// listedRows returns the rows of a bill for a list of bills. In a month's list, the debt moves to the bill that
// lists the correction. In a list of debts, the correction moves to the month of its usage, which the commands
// that pay and write off require.
func listedRows(v *command.ReadView, b *bill.Bill, names *acl.Names, isDebtList bool) []billRow {
	corrected := raisedBills(v, b.Key)
	if len(corrected) == 0 && len(raisesOf(v, b.Key)) == 0 {
		return billRows(v, b, names)
	}
	summary := settle.Summarize(v, b)
	outgoing := unpaidRaises(v, b.Key, summary)
	var incoming []unpaidRaise
	for _, key := range corrected {
		row, _ := bill.Table.Get(v, key)
		for _, unpaid := range unpaidRaises(v, key, settle.Summarize(v, &row)) {
			if unpaid.billedIn == b.Key.Month {
				incoming = append(incoming, unpaid)
			}
		}
	}
	if isDebtList && len(outgoing)+len(incoming) > 0 {
		summary.AsBilled = summary.Charges
		return rowsOfSummary(v, b, summary, names)
	}
	for _, unpaid := range outgoing {
		unpaid.apply(summary, schema.Sub)
	}
	for _, unpaid := range incoming {
		unpaid.apply(summary, schema.Add)
	}
	return rowsOfSummary(v, b, summary, names)
}

// raisedBills returns the earlier bills whose cost was raised by corrections that are listed on the given bill.
func raisedBills(r kv.Reader, key schema.BillKey) (keys []schema.BillKey) {
	for c := range bill.CorrectionsBilledOn(r, key) {
		if c.PaidBefore != nil && !slices.Contains(keys, c.Key.Corrected) {
			keys = append(keys, c.Key.Corrected)
		}
	}
	return keys
}

type raiseKey struct {
	asset    string
	billedIn int64
}

// raise is the amount that the corrections of one month (billedIn) added to a closed bill. paidBefore is how much of
// that bill had been paid before the raise.
type raise struct {
	raiseKey
	amount, paidBefore *big.Int
}

// raisesOf returns the raises of a bill, the newest first.
func raisesOf(r kv.Reader, key schema.BillKey) (raises []raise) {
	var amounts schema.Tally[raiseKey]
	paidBefore := make(map[raiseKey]*big.Int)
	for c := range bill.CorrectionsOf(r, key) {
		group := raiseKey{c.Key.Asset, c.Key.BilledIn}
		amounts.Add(group, c.Amount)
		if c.PaidBefore != nil {
			paidBefore[group] = schema.Min(cmp.Or(paidBefore[group], c.PaidBefore), c.PaidBefore)
		}
	}
	for _, group := range amounts.Keys {
		if paidBefore[group] != nil && amounts.Sums[group].Sign() > 0 {
			raises = append(raises, raise{group, amounts.Sums[group], paidBefore[group]})
		}
	}
	slices.SortStableFunc(raises, func(a, b raise) int { return cmp.Compare(b.billedIn, a.billedIn) })
	return raises
}

// unpaidRaise is the part of a raise that no account has paid.
type unpaidRaise struct {
	raiseKey
	due, writtenOff *big.Int
	whyWrittenOff   string
}

// unpaidRaises attributes a bill's debts and write-offs to its raises. A payment counts towards the newest
// raise that preceded it, and then towards older ones.
func unpaidRaises(r kv.Reader, key schema.BillKey, summary *bill.Summary) (all []unpaidRaise) {
	raises := raisesOf(r, key)
	for _, balance := range summary.Balances {
		paid := bill.NetPayments(r, key, balance.Asset)
		for _, raised := range raises {
			if raised.asset != balance.Asset {
				continue
			}
			paidSince := schema.Max(schema.Sub(paid, raised.paidBefore), new(big.Int))
			covered := schema.Min(raised.amount, paidSince)
			paid = schema.Sub(paid, covered)

			unpaid := schema.Sub(raised.amount, covered)
			due := schema.Min(unpaid, balance.Due)
			writtenOff := schema.Min(schema.Sub(unpaid, due), balance.WrittenOff)
			balance.Due = schema.Sub(balance.Due, due)
			balance.WrittenOff = schema.Sub(balance.WrittenOff, writtenOff)
			if due.Sign() > 0 || writtenOff.Sign() > 0 {
				all = append(all, unpaidRaise{raised.raiseKey, due, writtenOff, summary.WhyWrittenOff})
			}
		}
	}
	return all
}

// apply adds the unpaid amounts to a bill's balance, or subtracts them: operation is schema.Add or schema.Sub.
func (u unpaidRaise) apply(summary *bill.Summary, operation func(a, b *big.Int) *big.Int) {
	sums := summary.BalanceIn(u.asset)
	sums.Cost = operation(sums.Cost, schema.Add(u.due, u.writtenOff))
	sums.Due = operation(sums.Due, u.due)
	sums.WrittenOff = operation(sums.WrittenOff, u.writtenOff)
	summary.WhyWrittenOff = cmp.Or(summary.WhyWrittenOff, u.whyWrittenOff)
}
