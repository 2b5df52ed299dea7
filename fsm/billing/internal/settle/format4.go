package settle

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/tree"
)

// This file settles bills as formats 3 and 4 did, so that old logs replay to the same state.
// Do not change what it does.

func settleAllFormat4(tx *command.Tx, of tree.Ref) (settled, due uint64, err error) {
	if tx.Format < 3 {
		return settleAllFormat2(tx, of)
	}
	keys, err := findUnsettled(tx, of, wasOverlookedFormat4)
	if err != nil {
		return 0, 0, err
	}
	unpaid := Each(tx, keys)
	if len(keys) > 1 { // a refund of a later bill may have freed money
		unpaid = Each(tx, unpaid)
	}
	return uint64(len(keys)), uint64(len(unpaid)), nil
}

func wasOverlookedFormat4(tx *command.Tx, b *bill.Bill) bool {
	if tx.Format >= 4 && format4.Breakdowns.Ref(tx, b.Key) != nil {
		return false
	}
	return b.HasOldCredit(tx) || !b.HasPayer() && tx.Time <= schema.ClosesAt(tx, b.Key.Month)
}

func settleOneFormat4(tx *command.Tx, b *bill.Bill) (unpaid bool) {
	if tx.Format < 4 {
		return !b.SettleFormat3(tx).IsZero()
	}
	if !schema.IsSameNode(tx, b.ResourcePath, b.Key.Resource) {
		b.Schedule(tx, 0) // nobody is left to be told that something stopped
		return false
	}
	if b.Next == 0 && tx.Time <= schema.ClosesAt(tx, b.Key.Month) {
		b.Schedule(tx, tx.Time) // only a scheduled bill begins to be charged: see chargeOnceFunded
	}
	return format4.Settle(tx, b)
}

func hasMoneyToMoveFormat4(tx *command.Tx, b *bill.Bill) bool {
	versions := priceplan.VersionsOf(tx, b.Key.Resource, b.Key.Plan)
	if tx.Format < 4 {
		b.AssignPayer(tx, versions, tx.Time)
		return b.HasPayer() && b.Outstanding(schema.ClampToAmount(b.Payable(tx, versions, tx.Time)).Big()).Sign() != 0
	}
	reading := format4.Evaluate(tx, b, versions, tx.Time)
	return len(reading.Debts()) > 0 || reading.OwesRefund()
}
