package source

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
)

var (
	sourceKind = command.AccessKind{Name: "identity sources", List: "identity source list", Revoke: "identity source remove NAME"}
	linkKind   = command.AccessKind{Name: "accounts linked to a source", List: "identity source list", Revoke: "identity source unlink NAME PRINCIPAL"}
)

// OnRestore carries security-relevant changes from the running cluster (r.Cluster) into a restored backup. Each
// source keeps its newest settings and secret, because a source can log in as any of its users. A removed source
// stays removed, an unlinked account stays unlinked, and a used login cannot be replayed.
func OnRestore(tx *command.Tx, r *command.Restore) {
	if tx.Format < 4 {
		return
	}
	for saved := range sources.All(r.Backup) {
		r.Count(sourceKind, restoreSource(tx, r, saved))
	}
	restoreLinks(tx, r)
	restoreErasedEntries(tx, r)
	restoreLastLogins(tx, r)
	for login := range usedLogins.All(r.Cluster) {
		usedLogins.Put(tx.Tx, login)
	}
	// Keep the cluster's SAML key only if the two states share history, and the restored seed can decrypt the key.
	if key, ok := CurrentSAMLKey(r.Cluster); ok && r.SharedIndex > 0 && identity.SameSeed(tx, r.Cluster) {
		samlKeys.Put(tx.Tx, key)
	}
}

// restoreSource reports whether a source of the backup stays as it is.
func restoreSource(tx *command.Tx, r *command.Restore, saved Source) (kept bool) {
	current, ok := sources.Get(r.Cluster, kv.StringKey(saved.Name))
	newer := ok && r.SharedIndex > 0 && current.Version > saved.Version
	switch {
	// The cluster has removed the source since the backup, or replaced it with one of another kind or directory.
	case !ok && r.Knew(saved.Version), newer && (current.Kind != saved.Kind || current.into.NodeID != saved.into.NodeID):
		sources.Delete(tx.Tx, kv.StringKey(saved.Name))
		statuses.Delete(tx.Tx, kv.StringKey(saved.Name))
		return false
	// The cluster has newer settings, and the restored seed can decrypt their secret.
	case newer && identity.SameSeed(tx, r.Cluster):
		current.into = saved.into // it may have been renamed
		if current.by.NodeID == saved.by.NodeID {
			current.by = saved.by
		}
		sources.Put(tx.Tx, current)
		return false
	}
	inheritOnRestore(tx, r, saved)
	return true
}
