package format4

import (
	"math/big"
	"slices"

	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// This file shows a bill to package convert.

// HasState reports whether a bill has usage or payments that only this package can read.
func HasState(r kv.Reader, b *bill.Bill, versions plan.Versions, now int64) bool {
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
