package format4

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
)

// Summary returns the bill as its readers need it.
func (st *State) Summary() *bill.Summary {
	s := &bill.Summary{
		Charges: st.Charges, AsBilled: append(st.WithoutCorrections(st.R, st.Charges), st.CorrectionsOfEarlierMonths(st.R)...),
		Payments: st.Breakdown.Payments(), WhyWrittenOff: st.WhyWrittenOff,
	}
	for _, i := range st.OldestFirst() {
		p := &st.Parts[i]
		sums := s.BalanceIn(p.Funds.Asset)
		sums.Cost.Add(sums.Cost, st.Costs[i])
		sums.Due.Add(sums.Due, st.Dues(i).Sum())
		sums.RefundDue.Add(sums.RefundDue, schema.AtLeastZero(schema.Sub(nil, st.Costs[i])))
		for _, c := range p.Coverages {
			sums.Paid.Add(sums.Paid, c.Total(bill.Paid))
			sums.WrittenOff.Add(sums.WrittenOff, c.Total(bill.WrittenOff))
			sums.Credited.Add(sums.Credited, c.Total(bill.Credited))
		}
		if !p.Funds.IsEmpty() || p.Inherited || st.DueIn(p.Funds.Asset).Sign() == 0 {
			sums.Payer = p.Funds.Project.Path
		}
	}
	for _, r := range st.Refunds {
		sums := s.BalanceIn(r.Asset)
		sums.Paid.Add(sums.Paid, r.Amount)
		sums.RefundDue.Add(sums.RefundDue, r.Amount)
	}
	return s
}

// OwesRefund reports whether some money has yet to be returned.
func (st *State) OwesRefund() bool { return len(st.Refunds) > 0 }

// FundsOfRecord returns the funds that a record is charged to.
func (st *State) FundsOfRecord(r *bill.Record) *funds.Snapshot {
	if int(r.Part) < len(st.Parts) {
		return &st.Parts[r.Part].Funds
	}
	return &funds.Snapshot{}
}
