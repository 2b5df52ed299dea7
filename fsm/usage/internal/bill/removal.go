package bill

import (
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// SettleBeforeRemoval settles the bills of a project that is being removed, and refuses the removal if it
// still owes money.
func SettleBeforeRemoval(tx *command.Tx, p path.Path) error {
	_, due, err := SettleAll(tx, tree.Find(tx, p))
	if err == nil && due > 0 {
		err = fault.Conflict.New("%s has %d bills that are not paid in full: see acquired usage bills", p, due).With("path", string(p))
	}
	return err
}

// HasMoneyToMove reports whether a payment or a refund is outstanding.
func (b *Bill) HasMoneyToMove(tx *command.Tx) bool {
	versions := plan.VersionsOf(tx, b.Key.Resource, b.Key.Plan)
	if tx.Format < 4 {
		b.AssignPayer(tx, versions, tx.Time)
		return b.HasPayer() && b.Outstanding(schema.ClampToAmount(b.Payable(tx, versions, tx.Time)).Big()).Sign() != 0
	}
	st := b.Evaluate(tx, versions, tx.Time)
	return len(st.Debts())+len(st.Refunds) > 0
}

// CheckStopped refuses to remove p while the usage of the bill still accrues: nobody could report
// its end afterwards.
func (b *Bill) CheckStopped(tx *command.Tx, p path.Path) error {
	_, monthEnd := calendar.Month(b.Key.Month)
	if !b.runs(tx, plan.VersionsOf(tx, b.Key.Resource, b.Key.Plan), tx.Time < monthEnd) {
		return nil
	}
	return fault.Conflict.New("%s is still using %s under plan %s: stop its instances first; acquired usage running lists them",
		b.ProjectPath, b.ResourcePath, b.Key.Plan).With("path", string(p))
}
