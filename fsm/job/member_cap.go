package job

import (
	"math/big"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/project/admission"
)

// A project can cap how much each member spends. Unfinished jobs count against the submitter's cap with
// the maximum remaining cost of their reservation, and finished runs count through their usage records.
//
// Like a budget, a cap applies only when the project's funds pay. Naming a paying account requires Spend
// on it, so that submitter could spend the account's money anyway.

func init() { reservations.OnChange(countUnfinished) }

// countUnfinished updates the submitter's total for unfinished jobs when a reservation changes. before is
// nil for a new reservation, and after is nil for a deleted one.
func countUnfinished(tx *kv.Tx, _ kv.RawKey, before, after *reservation) {
	if before != nil && after != nil && before.maxRemaining == after.maxRemaining {
		return
	}
	change, rsv := new(big.Int), before
	if before != nil {
		change.Sub(change, before.maxRemaining.Big())
	}
	if after != nil {
		change, rsv = change.Add(change, after.maxRemaining.Big()), after
	}
	if rsv.usesFunds() {
		rsv.purchase.AddUnfinished(tx, rsv.asset, change)
	}
}

// admit checks a new bill against the submitter's cap and, since admission.Format, against the project's
// budget and funds. Membership was already checked with the order, and security levels are checked when a
// worker takes the job.
func (b *bill) admit(tx *command.Tx) error {
	if tx.Format < admission.Format || b.funds == nil {
		return b.checkCap(tx)
	}
	return b.reservation.purchase.Admit(tx, b.funds, b.reservation.maxRemaining)
}

// checkCap refuses the jobs of a bill if they exceed their submitter's cap.
func (b *bill) checkCap(tx *command.Tx) error {
	if !b.reservation.usesFunds() {
		return nil
	}
	return b.reservation.purchase.CheckMemberCap(tx, tx.Time, b.reservation.asset, b.reservation.maxRemaining, false)
}

// checkCapForRun returns an error if another run of the job could exceed the submitter's cap. Unless the
// job is unfunded, that run is already included in the submitter's total.
func (j *record) checkCapForRun(r kv.Reader, now int64) error {
	rsv, _ := reservations.Get(r, j.reservation)
	if !rsv.usesFunds() {
		return nil
	}
	return rsv.purchase.CheckMemberCap(r, now, rsv.asset, j.maxRunCost, !j.unfunded)
}
