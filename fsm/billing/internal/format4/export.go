package format4

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

// This file shows a bill to package convert.

// HasState reports whether a bill has usage or payments that only this package can read.
func HasState(r kv.Reader, b *bill.Bill, versions priceplan.Versions, now int64) bool {
	if Breakdowns.Ref(r, b.Key) != nil {
		return true
	}
	st := &State{Bill: b, R: r, Versions: versions, Now: now, Lines: b.LineUsages(r, versions, now)}
	st.inherit()
	return len(st.Parts) > 0
}

// UsageOf returns the quantities from which a part is priced, and the credit that it has received.
func (st *State) UsageOf(i int) (quantities []bill.LineQuantity, carried *big.Int) {
	p := FundedPart{quantities: slices.Clone(st.Parts[i].quantities)}
	for _, line := range st.Lines {
		if st.restGoesTo(&line) == i {
			p.add(line.ID(), schema.Sub(line.Quantity, st.stored(line.ID())))
		}
	}
	return p.quantities, st.Parts[i].carried
}

// RecordCost is what a record adds to the cost of its part.
type RecordCost struct {
	Record *bill.Record
	Cost   *big.Int
}

// CostsByArrival returns the records of a part in the order of its coverages. It returns nothing if a
// settlement could not trace them either.
func (st *State) CostsByArrival(part uint32) (all []RecordCost) {
	list, _ := st.Records(maxTraced)
	list = slices.DeleteFunc(list, func(r bill.Record) bool { return r.Item != 0 })
	var counted FundedPart
	before := new(big.Int)
	st.eachIncrease(list, func(r *bill.Record, line bill.LineID, n *big.Int) {
		if r.Part == part && n.Sign() != 0 {
			counted.add(line, n)
			after := st.costOf(&counted, st.Parts[part].Funds.Tariff)
			all = append(all, RecordCost{r, schema.Sub(after, before)})
			before = after
		}
	})
	return all
}
