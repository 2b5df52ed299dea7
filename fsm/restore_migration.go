package fsm

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/migration"
	"acquired/fsm/source"
	"acquired/fsm/system"
)

// migrateBackup calls migration.Run for a restored backup, after all restore hooks.
func migrateBackup(tx *command.Tx, r *command.Restore) {
	hooks := make([]command.Hooks, len(Domains))
	for i, d := range Domains {
		hooks[i] = d.Hooks
		if d.Schema == &source.Schema {
			// Skip this hook, because source.OnRestore has already migrated the identity sources. Unlike the hook,
			// it compares each source with the cluster's, and so does not allow local passwords where the cluster
			// forbids them.
			hooks[i].KeepFormat3 = nil
		}
	}
	migration.Run(tx, hooks, system.CurrentFormat(r.Backup), tx.Format)
}
