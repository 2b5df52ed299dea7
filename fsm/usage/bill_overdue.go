package usage

import (
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/project"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// isOverdue reports whether a bill has a debt that its next settlement is not expected to pay.
func (b *bill) isOverdue(v *command.Reading) bool {
	st := b.evaluate(v, plan.VersionsOf(v, b.key.Resource, b.key.Plan), v.Time)
	if len(st.debts()) == 0 {
		return false
	}
	if b.warned || b.next > v.Time+schema.Hour && v.Time >= schema.ClosesAt(v, b.key.Month)+calendar.Day {
		return true
	}
	for _, i := range st.oldestFirst() {
		if st.dues(i).Sum().Cmp(st.available(&st.parts[i].funds)) > 0 {
			return true
		}
	}
	return false
}

// available returns at most how much some funds could pay now.
func (st *billState) available(snapshot *funds.Snapshot) *big.Int {
	sum := new(big.Int)
	if a := funds.Allowances.Ref(st.r, funds.AllowanceKey{Project: snapshot.Of.Born, Resource: st.bill.key.Resource}); a != nil {
		sum = a.Reservation.Held().Big()
	}
	for _, id := range snapshot.Allocations {
		a := funds.AllocationByID(st.r, id)
		sum = schema.Add(sum, funds.AmountsOf(st.r, a.Account, st.now).Reservable.Big())
		if a.End <= st.now && st.now < a.End+funds.LateWindow { // it can reclaim its remainder
			sum = schema.Add(sum, schema.AddAmounts(a.Returned, a.CarriedOut).Big())
		}
	}
	inAccounts := new(big.Int)
	for _, account := range snapshot.Accounts {
		inAccounts = schema.Add(inAccounts, funds.AmountsOf(st.r, account, st.now).Reservable.Big())
	}
	if inAccounts.Sign() == 0 {
		return sum
	}
	payer := project.Payer{Accounts: snapshot.Accounts, Asset: snapshot.Asset, Most: st.budgetOf(snapshot)}
	return schema.Add(sum, schema.Min(inAccounts, funds.Left(st.r, snapshot.Of.Path, &payer, st.bill.key.Month).Big()))
}

// scheduledSince returns, for each project with a bill that awaits a settlement, the month of its oldest.
func scheduledSince(r kv.Reader) map[uint64]int64 {
	oldest := make(map[uint64]int64)
	for d := range dues.All(r) {
		if month, ok := oldest[d.bill.Project]; !ok || d.bill.Month < month {
			oldest[d.bill.Project] = d.bill.Month
		}
	}
	return oldest
}
