package settle

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// This file settles a project as formats 1 and 2 did, so that old logs replay to the same state.
// Do not change what it does.

func settleAllFormat2(tx *command.Tx, of tree.Ref) (settled, due uint64, err error) {
	var keys []schema.BillKey
	for b := range bill.Table.From(tx, schema.FirstBillKey(of.NodeID, 0)) {
		if b.Key.Project != of.NodeID {
			break
		}
		if b.Next != 0 {
			keys = append(keys, b.Key)
		}
	}
	if len(keys) > bill.MaxSettled {
		return 0, 0, fault.Exhausted.New("%s has %d bills to settle, and a call settles at most %d: the cluster does so every hour",
			of.Path, len(keys), bill.MaxSettled)
	}
	unpaid := Each(tx, keys)
	return uint64(len(keys)), uint64(len(unpaid)), nil
}
