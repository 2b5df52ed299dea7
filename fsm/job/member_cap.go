package job

import (
	"math/big"

	"acquired/fsm/command"
	"acquired/fsm/internal/admission"
	"acquired/fsm/kv"
)

// What the open jobs of a tab can still cost counts against their submitter's cap in their project.
// What they have cost is counted with their usage records. Like a budget, a cap only limits the
// project's funds: whoever may name an account can Spend from it anyway.

func init() { tabs.OnChange(countUnfinished) }

func countUnfinished(tx *kv.Tx, _ kv.RawKey, before, after *tab) {
	if before != nil && after != nil && before.most == after.most {
		return
	}
	change, t := new(big.Int), before
	if before != nil {
		change.Sub(change, before.most.Big())
	}
	if after != nil {
		change, t = change.Add(change, after.most.Big()), after
	}
	if t.usesFunds() {
		t.purchase.AddUnfinished(tx, t.asset, change)
	}
}

// admit checks a new bill. Membership was checked with the order, and security levels are for the worker to meet.
func (b *bill) admit(tx *command.Tx) error {
	if tx.Format < admission.Format || b.funds == nil {
		return b.checkCap(tx)
	}
	return b.tab.purchase.Admit(tx, b.funds, b.tab.most)
}

// checkCap refuses the jobs of a bill if they exceed their submitter's cap.
func (b *bill) checkCap(tx *command.Tx) error {
	if !b.tab.usesFunds() {
		return nil
	}
	return b.tab.purchase.CheckMemberCap(tx, tx.Time, b.tab.asset, b.tab.most, false)
}

// checkCapForRun refuses another run of a job on its tab if it exceeds the submitter's cap.
func (j *record) checkCapForRun(r kv.Reader, now int64) error {
	t, _ := tabs.Get(r, j.tab)
	if !t.usesFunds() {
		return nil
	}
	return t.purchase.CheckMemberCap(r, now, t.asset, j.most, !j.unfunded)
}
