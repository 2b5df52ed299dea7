package usage

import (
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// Bill is Record for usage that the project's bill is to charge for, at the price in force at its
// end. Usage of a closed month goes on the first open bill. If it cannot be counted, it is kept as a
// failed record.
func (p *Paid) Bill(tx *command.Tx) error {
	s := p.sent()
	_, err := newCounting(tx).take(&s, how{intoOpen: true})
	return err
}

// Overdue returns a month that ended before a time, and whose bill for a project's use of a resource
// is still unpaid. A priced bill that never had a payer counts until the project has one.
func Overdue(r kv.Reader, of, resource path.Path, endedBefore, now int64) (month int64, ok bool) {
	if system.CurrentFormat(r) < 4 {
		return overdueFormat3(r, of, resource, endedBefore, now)
	}
	p, used := tree.RefTo(r, of), tree.RefTo(r, resource)
	last, _ := calendar.Month(endedBefore)
	for b := range bills.Between(r, schema.BillKey{ProjectPlanKey: schema.ProjectPlanKey{Project: p.Born}}, schema.BillKey{Month: last, ProjectPlanKey: schema.ProjectPlanKey{Project: p.Born}}) {
		if b.key.Resource != used.Born {
			continue
		}
		versions := plan.VersionsOf(r, used.Born, b.key.Plan)
		if b.next != 0 && len(b.evaluate(r, versions, now).debts()) > 0 { // a bill is settled until it is even
			return b.key.Month, true
		}
		_, over := calendar.Month(b.key.Month)
		if version := versions.At(over - 1); !b.wasCharged(r) && version != nil && len(version.Revenue) > 0 {
			if _, funded := funds.FundsOf(r, of, resource, b.key.Plan, now); !funded {
				return b.key.Month, true
			}
		}
	}
	return 0, false
}

func (b *bill) wasCharged(r kv.Reader) bool {
	s, _ := sheets.Get(r, b.key)
	return b.hasPayer() || len(s.oldestFirst()) > 0
}
