package fsm

import (
	"acquired/fsm/command"
	"acquired/fsm/source"
	"acquired/fsm/system"
)

// inheritFormat is the first format in which records of format 3 keep their behaviour.
const inheritFormat = 5

// keepFormat3OnRestore treats a backup of format 3 like an upgrade.
func keepFormat3OnRestore(tx *command.Tx, r *command.Restore) {
	if tx.Format < inheritFormat || system.CurrentFormat(r.Backup) != 3 {
		return
	}
	for _, d := range Domains {
		// The restore hook of sources has done this, without reviving passwords that the cluster has ended.
		if d.Hooks.KeepFormat3 != nil && d.Schema != &source.Schema {
			d.Hooks.KeepFormat3(tx)
		}
	}
}
