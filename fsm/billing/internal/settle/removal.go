package settle

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// BeforeRemoval settles the bills of a project that is being removed, and refuses the removal if it
// still owes money.
func BeforeRemoval(tx *command.Tx, p path.Path) error {
	_, due, err := All(tx, tree.Find(tx, p))
	if err == nil && due > 0 {
		err = fault.Conflict.New(`%s has %d bills that are not paid in full: see "acquired usage bills"`, p, due).With("path", string(p))
	}
	return err
}

// HasMoneyToMove reports whether a payment or a refund is outstanding.
func HasMoneyToMove(tx *command.Tx, b *bill.Bill) bool {
	if tx.Format < item.Format {
		return hasMoneyToMoveFormat4(tx, b)
	}
	reading := readBill(tx, tx.Format, b, priceplan.VersionsOf(tx, b.Key.Resource, b.Key.Plan), tx.Time)
	return len(reading.Debts()) > 0 || reading.OwesRefund()
}
