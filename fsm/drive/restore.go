package drive

import (
	"acquired/fsm/command"
	"acquired/fsm/identity"
)

var (
	linkKind  = command.AccessKind{Name: "public links", List: "drive shares PATH", Revoke: "drive unshare ID"}
	shareKind = command.AccessKind{Name: "drive shares", List: "drive shares PATH", Revoke: "drive unshare ID"}
)

// OnRestore keeps ended shares ended, and renewed links renewed. Deleted files come back.
func OnRestore(tx *command.Tx, r *command.Restore) {
	if tx.Format < 4 {
		return
	}
	rememberLostVersions(tx, r)
	if tx.Format >= MountFormat {
		for v := range vacancies.All(r.Backup) { // no save spans a restore
			v.end(tx)
		}
	}
	for saved := range shares.All(r.Backup) {
		kind := shareKind
		if saved.isLink() {
			kind = linkKind
		}
		kept, suspended := restoreShare(tx, r, saved)
		if saved.expires != 0 && saved.expires <= tx.Time {
			continue
		}
		if kept && suspended {
			r.Report.CameBack.Add(kind)
			continue
		}
		r.Count(kind, kept && (!saved.isLink() || identity.SameSeed(tx, r.Backup)))
	}
}

// restoreShare reports whether a share of the backup stays as it is. suspended is set if it works again
// because its file is back from the trash, or a backer has the permissions again.
func restoreShare(tx *command.Tx, r *command.Restore, s share) (kept, suspended bool) {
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
