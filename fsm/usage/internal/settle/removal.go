package settle

import (
	"acquired/fsm/command"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// BeforeRemoval settles the bills of a project that is being removed, and refuses the removal if it
// still owes money.
func BeforeRemoval(tx *command.Tx, p path.Path) error {
	_, due, err := All(tx, tree.Find(tx, p))
	if err == nil && due > 0 {
		err = fault.Conflict.New("%s has %d bills that are not paid in full: see acquired usage bills", p, due).With("path", string(p))
	}
	return err
}

// HasMoneyToMove reports whether a payment or a refund is outstanding.
func HasMoneyToMove(tx *command.Tx, b *bill.Bill) bool {
	versions := plan.VersionsOf(tx, b.Key.Resource, b.Key.Plan)
	if tx.Format < 4 {
		b.AssignPayer(tx, versions, tx.Time)
		return b.HasPayer() && b.Outstanding(schema.ClampToAmount(b.Payable(tx, versions, tx.Time)).Big()).Sign() != 0
	}
	reading := read(tx, tx.Format, b, versions, tx.Time)
	return len(reading.Debts()) > 0 || reading.OwesRefund()
}
