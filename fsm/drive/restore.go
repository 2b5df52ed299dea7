package drive

import (
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
)

var (
	linkKind  = command.AccessKind{Name: "public links", List: "drive shares PATH", Revoke: "drive unshare ID"}
	shareKind = command.AccessKind{Name: "drive shares", List: "drive shares PATH", Revoke: "drive unshare ID"}
)

// OnRestore adjusts the state after a backup is restored, and records the lost versions. Shares that were revoked
// since the backup stay revoked, and renewed links keep their new secret. Deleted files come back.
func OnRestore(tx *command.Tx, r *command.Restore) {
	if tx.Format < 4 {
		return
	}
	recordLostVersions(tx, r)
	if tx.Format >= MountFormat {
		for vacated := range vacatedNames.All(r.Backup) { // a save cannot continue across a restore
			vacated.delete(tx)
		}
	}
	for saved := range shares.All(r.Backup) {
		kind := shareKind
		if saved.isLink() {
			kind = linkKind
		}
		kept, reactivated := restoreShare(tx, r, saved)
		if saved.expires != 0 && saved.expires <= tx.Time {
			continue
		}
		if kept && reactivated {
			r.Report.CameBack.Add(kind)
			continue
		}
		// A link's URL is derived from the cluster's seed, so it stops working if the seed differs.
		isValid := kept && (!saved.isLink() || identity.SameSeed(tx, r.Backup))
		r.Count(kind, isValid)
	}
}

// restoreShare applies any revocation or renewal since the backup to one of its shares. kept reports that the share
// is unchanged. reactivated reports that it was inactive in the cluster but works again, because its file is back
// from the trash or a backer has regained the permissions.
func restoreShare(tx *command.Tx, r *command.Restore, s share) (kept, reactivated bool) {
	if !r.Knew(s.id.Index) {
		return true, false
	}
	current, ok := shares.Get(r.Cluster, s.id)
	if !ok {
		s.delete(tx)
		return false, false
	}
	_, _, inactiveBefore := current.resolve(r.Cluster, tx.Time)
	_, _, inactiveAfter := s.resolve(tx, tx.Time)
	switch {
	case inactiveBefore == forbiddenByLevel && inactiveAfter != forbiddenByLevel:
		s.delete(tx)
		return false, false
	case current.secret > s.secret:
		s.secret = current.secret
		shares.Put(tx.Tx, s)
		return false, false
	}
	return true, inactiveBefore != "" && inactiveAfter == ""
}
