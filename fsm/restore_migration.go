package fsm

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/migration"
	"acquired/fsm/source"
	"acquired/fsm/system"
)

// migrateBackup calls migration.Run for a restored backup, after all restore hooks.
func migrateBackup(tx *command.Tx, r *command.Restore) {
	hooks := make([]command.Hooks, len(Domains))
	for i, d := range Domains {
		hooks[i] = d.Hooks
		if d.Schema == &source.Schema {
			// source.OnRestore has done this already. It compares each source with the cluster's, so
			// that it does not allow local passwords again where the cluster has forbidden them.
			hooks[i].KeepFormat3 = nil
		}
	}
	migration.Run(tx, hooks, system.CurrentFormat(r.Backup), tx.Format)
}
