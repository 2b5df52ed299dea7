package bucket

import (
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
)

var storeKeyKind = command.AccessKind{Name: "keys of S3 stores", List: "drive store list", Revoke: "drive store put NAME"}

// OnRestore adjusts the state after a backup is restored. It keeps the cluster's file keys, its ownership of
// stores, and its newest S3 key for each store. A removed store comes back, because it holds the backup's files.
func OnRestore(tx *command.Tx, r *command.Restore) {
	root, _ := identity.CurrentRootKey(r.Cluster)
	Inherit(tx, r.Cluster, root.ID, r.Resealed.FileKeys)
	if tx.Format < 4 {
		return
	}
	for saved := range stores.All(r.Backup) {
		// If the backup is from this cluster (KnewAll), a missing store was removed since. Restore its owner, so
		// that the cluster can write to it again unless the store's marker object has changed.
		if _, kept := StoreNamed(r.Cluster, saved.Name); !kept && r.KnewAll() {
			s, _ := StoreNamed(tx, saved.Name)
			s.Owner = saved.Owner
			stores.Put(tx.Tx, s)
		}
	}
	restoreStoreKeys(tx, r)
}

// restoreStoreKeys keeps the S3 keys that were rotated since the backup where it can, and reports on each key.
func restoreStoreKeys(tx *command.Tx, r *command.Restore) {
	for _, s := range Stores(tx) {
		if s.Folder {
			continue
		}
		current, ok := StoreNamed(r.Cluster, s.Name)
		newer := ok && r.SharedIndex > 0 && current.Version > s.Version
		switch {
		case newer && s.sameService(&current) && identity.SameSeed(tx, r.Cluster):
			r.Count(storeKeyKind, s.AccessKeyID == current.AccessKeyID)
			s.AccessKeyID, s.SealedSecret = current.AccessKeyID, current.SealedSecret
			s.RoleARN, s.Version = current.RoleARN, current.Version
			stores.Put(tx.Tx, s)
		case !ok || newer:
			r.Report.CameBack.Add(storeKeyKind)
		default:
			r.Count(storeKeyKind, true)
		}
	}
}

// WidensPlacement reports whether a restore gives a dataset objects that it does not have in the cluster. current and
// saved are the dataset's paths in the two states.
func WidensPlacement(cluster, restored kv.Reader, current, saved path.Path) bool {
	after, err := placementOf(restored, saved)
	if err != nil {
		return false
	}
	before, err := placementOf(cluster, current)
	return err != nil || before.Store != after.Store || before.Bucket != after.Bucket || !strings.HasPrefix(after.Prefix, before.Prefix)
}
