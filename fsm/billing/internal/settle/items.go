package settle

import (
	"cmp"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/convert"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/core/command"
)

// The functions in this file open and settle bills that are divided into daily items, as they are from format 5 on.

// Open returns a bill with its items, for a command that changes it.
func Open(tx *command.Tx, row *bill.Bill) *item.Bill {
	versions := priceplan.VersionsOf(tx, row.Key.Resource, row.Key.Plan)
	convert.Ensure(tx, row.Key, row.Paths, versions)
	return item.Load(tx, row, versions, tx.Time)
}

// Items settles a bill with [item.Bill.Settle]. If the bill's total is negative, it first passes that credit to the
// project's other bills of the same plan, newest first, and settles those.
func Items(tx *command.Tx, b *item.Bill, cause *posting.Cause) (refusal error) {
	if !b.IsNegative() {
		return settleBill(tx, b, cause)
	}
	for _, row := range slices.Backward(bill.OfProject(tx, b.Key.Project)) {
		if row.Key.ProjectPlanKey != b.Key.ProjectPlanKey || row.Key == b.Key || !b.IsNegative() {
			continue
		}
		if other := Open(tx, &row); b.PassCredit(other) {
			refusal = cmp.Or(refusal, settleBill(tx, other, cause))
		}
	}
	return cmp.Or(refusal, settleBill(tx, b, cause))
}

func settleBill(tx *command.Tx, b *item.Bill, cause *posting.Cause) (refusal error) {
	refusal = ShareSpareCredits(tx, b, cause)
	refusal = cmp.Or(refusal, b.Settle(tx, cause))
	if len(b.Debts()) == 0 {
		deleteSaleDebt(tx, b.Key)
	}
	return refusal
}
