package format4

import (
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/project"
)

// FallsShort reports whether the next settlement is expected to leave a debt.
func (st *State) FallsShort() bool {
	for _, i := range st.OldestFirst() {
		if st.Dues(i).Sum().Cmp(st.available(&st.Parts[i].Funds)) > 0 {
			return true
		}
	}
	return false
}

// available returns at most how much some funds could pay now.
func (st *State) available(snapshot *funds.Snapshot) *big.Int {
	sum := new(big.Int)
	if a := funds.Allowances.Ref(st.R, funds.AllowanceKey{Project: snapshot.Project.NodeID, Resource: st.Bill.Key.Resource}); a != nil {
		sum = a.Reservation.Held().Big()
	}
	for _, id := range snapshot.Allocations {
		a := funds.AllocationByID(st.R, id)
		sum = schema.Add(sum, funds.AmountsOf(st.R, a.Account, st.Now).Reservable.Big())
		if a.End <= st.Now && st.Now < a.End+funds.LateWindow { // it can reclaim its remainder
			sum = schema.Add(sum, schema.AddAmounts(a.Returned, a.CarriedOut).Big())
		}
	}
	inAccounts := new(big.Int)
	for _, account := range snapshot.Accounts {
		inAccounts = schema.Add(inAccounts, funds.AmountsOf(st.R, account, st.Now).Reservable.Big())
	}
	if inAccounts.Sign() == 0 {
		return sum
	}
	payer := project.Payer{Accounts: snapshot.Accounts, Asset: snapshot.Asset, MonthlyBudget: st.budgetOf(snapshot)}
	return schema.Add(sum, schema.Min(inAccounts, funds.Left(st.R, snapshot.Project.Path, &payer, st.Bill.Key.Month).Big()))
}

// WasCharged reports whether any usage of a bill costs money.
func WasCharged(r kv.Reader, b *bill.Bill) bool {
	s, _ := Breakdowns.Get(r, b.Key)
	return b.HasPayer() || len(s.OldestFirst()) > 0
}
