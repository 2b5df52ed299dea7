package bill

import (
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/notify"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// IsOverdue reports whether a bill has a debt that its next settlement is not expected to pay.
func (b *Bill) IsOverdue(v *command.Reading) bool {
	st := b.Evaluate(v, plan.VersionsOf(v, b.Key.Resource, b.Key.Plan), v.Time)
	if len(st.Debts()) == 0 {
		return false
	}
	if b.Warned || b.Next > v.Time+schema.Hour && v.Time >= schema.ClosesAt(v, b.Key.Month)+calendar.Day {
		return true
	}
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
	if a := funds.Allowances.Ref(st.R, funds.AllowanceKey{Project: snapshot.Of.Born, Resource: st.Bill.Key.Resource}); a != nil {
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
	payer := project.Payer{Accounts: snapshot.Accounts, Asset: snapshot.Asset, Most: st.budgetOf(snapshot)}
	return schema.Add(sum, schema.Min(inAccounts, funds.Left(st.R, snapshot.Of.Path, &payer, st.Bill.Key.Month).Big()))
}

// Overdue returns a month that ended before a time, and whose bill for a project's use of a resource
// is still unpaid. A priced bill that never had a payer counts until the project has one.
func Overdue(r kv.Reader, of, resource path.Path, endedBefore, now int64) (month int64, ok bool) {
	if system.CurrentFormat(r) < 4 {
		return overdueFormat3(r, of, resource, endedBefore, now)
	}
	p, used := tree.RefTo(r, of), tree.RefTo(r, resource)
	last, _ := calendar.Month(endedBefore)
	for b := range Table.Between(r, schema.FirstBillKey(p.Born, 0), schema.FirstBillKey(p.Born, last)) {
		if b.Key.Resource != used.Born {
			continue
		}
		versions := plan.VersionsOf(r, used.Born, b.Key.Plan)
		if b.Next != 0 && len(b.Evaluate(r, versions, now).Debts()) > 0 { // a bill is settled until it is even
			return b.Key.Month, true
		}
		_, over := calendar.Month(b.Key.Month)
		if version := versions.At(over - 1); !b.wasCharged(r) && version != nil && len(version.Revenue) > 0 {
			if _, funded := funds.FundsOf(r, of, resource, b.Key.Plan, now); !funded {
				return b.Key.Month, true
			}
		}
	}
	return 0, false
}

// warnIfUnpaid announces once that the bill cannot be paid, and again only after it was paid in full.
func (b *Bill) warnIfUnpaid(tx *command.Tx, due string) {
	was := b.Warned
	b.Warned = due != "" && notify.Enabled(tx)
	if b.Warned && !was {
		funds.NotifyManager(tx, b.ProjectPath, notify.BillUnpaid, "A bill of "+string(b.ProjectPath)+" for "+schema.MonthName(b.Key.Month)+" cannot be paid",
			"Add funds, raise the budget or ask for an allocation. To see the bill, run: acquired usage bills "+string(b.ProjectPath)+" --month "+schema.MonthName(b.Key.Month),
			notify.Detail{Key: "resource", Value: string(b.ResourcePath)}, notify.Detail{Key: "plan", Value: b.Key.Plan},
			notify.Detail{Key: "due", Value: due})
	}
}
