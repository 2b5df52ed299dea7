package posting

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
)

const restoreReason = "a backup was restored"

// KeepFiles preserves the closed monthly files from the month from up to before when a backup is restored, because the
// finance office may have booked them. The ledger returns to the backup's state, so the differences are posted to the
// first open file. For example, a payment of 10 that is in a closed file but not in the backup gets a posting of -10.
// allocationOf returns the allocation that the cluster shows for a posting.
func (files *Files) KeepFiles(tx *command.Tx, r *command.Restore, from, before int64, allocationOf func(*Posting) string) {
	files.FirstOpen = max(files.FirstOpen, before)
	files.KeptBefore = max(files.KeptBefore, before)
	files.Closing = Closing{}
	files.Store(tx)
	start, end := Key{fileMonth: from}, Key{fileMonth: before}
	for saved := range Table.Between(r.Backup, start, end) {
		if Table.Ref(r.Cluster, saved.Key()) == nil {
			Table.Delete(tx.Tx, saved.Key())
			files.postDifference(tx, saved)
		}
	}
	for sent := range Table.Between(r.Cluster, start, end) {
		saved, _ := Table.Get(r.Backup, sent.Key())
		difference := schema.Sub(saved.Amount, sent.Amount)
		if difference.Sign() == 0 && saved.closingCode == sent.closingCode {
			continue
		}
		sent.Allocation = allocationOf(&sent)
		Table.Put(tx.Tx, sent)
		if difference.Sign() != 0 {
			sent.Amount = difference
			files.postDifference(tx, sent)
		}
	}
}

func (files *Files) postDifference(tx *command.Tx, p Posting) {
	p.FileMonth, p.Reason, p.Step = files.FirstOpen, restoreReason, ""
	p.store(tx)
}

// IsFromRestore reports whether the posting is a difference between a closed file and the restored ledger.
func (p *Posting) IsFromRestore() bool { return p.Reason == restoreReason && p.Step == "" }
