package drive

import (
	"iter"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// Shares keep a history, and so do the fields of a drive that determine whether a share was active. Files do not.
var (
	_ = drives.KeepHistory(kv.History[drive]{Reduce: func(d drive) drive {
		return drive{root: d.root, path: d.path, project: d.project}
	}})
	_ = drivesByPath.KeepHistory()
	_ = shares.KeepHistory(kv.History[share]{Reduce: withoutUploadCount, Boundary: (*share).nextBoundary})
	_ = sharesByDrive.KeepHistory()
	_ = sharedNames.KeepHistory(kv.History[sharedName]{})
)

func withoutUploadCount(s share) share {
	s.uploaded = 0
	return s
}

// nextBoundary returns when the share expires, or becomes too old for a drive of moderate confidentiality.
func (s *share) nextBoundary(now int64) (at int64, ok bool) {
	tooOld := s.created + maxModerateLink
	if s.isLink() && now < tooOld && (s.expires == 0 || tooOld < s.expires) {
		return tooOld, true
	}
	return s.expires, now < s.expires
}

// sharedName is the path that a file or folder had when it was shared.
type sharedName struct {
	share command.ID
	path  string
}

func (n *sharedName) fields(f kv.Fields) kv.Fields { return f.With(n.share.Fields).Text(&n.path) }

// sharedNames is only used by the history. Like the history, it is excluded from the state hash and the work budget.
var sharedNames = kv.NewTable(&Schema, "drive/shared_name", (*sharedName).fields,
	func(n sharedName) command.ID { return n.share }, kv.Bookkeeping)

func rememberSharedName(tx *command.Tx, id command.ID, file string) {
	if tx.Format >= 4 {
		kv.MeterOf(tx).Uncounted(func() { sharedNames.Insert(tx.Tx, sharedName{id, file}) })
	}
}

func forgetSharedName(tx *command.Tx, id command.ID) {
	if tx.Format >= 4 {
		kv.MeterOf(tx).Uncounted(func() { sharedNames.Delete(tx.Tx, id) })
	}
}

// PastShare is a share or a link at some time in the past.
type PastShare struct {
	// File is the item's path at the time it was shared. It is empty for a share from before format 4.
	File string
	// With lists the recipients, and is empty for a link. Backers lists the backers who had the permissions.
	With, Backers []tree.Ref
	// Expires is 0 if it has no expiry.
	Created, Expires int64
}

// SharesIn returns the shares and links of the drive at a path. The reader may be a view of the past.
func SharesIn(r kv.Reader, p path.Path) iter.Seq[command.ID] {
	return func(yield func(command.ID) bool) {
		d, ok := drivesByPath.Find(r, p)
		if !ok {
			return
		}
		for s := range sharesByDrive.Scan(r, d.root, nil, false) {
			if !yield(s.id) {
				return
			}
		}
	}
}

// ShareAt returns a share if, in a past view, it allowed operation o in the drive at p. It cannot tell whether the
// file was in the trash at that time.
func ShareAt(v *kv.PastView, now int64, id command.ID, p path.Path, o command.Operation) (past PastShare, ok bool) {
	s, ok := shares.Get(v, id)
	if !ok || s.hasExpired(now) || s.hasOnlyFormerMembers(v, now) {
		return past, false
	}
	d, ok := drives.Get(v, s.drive)
	if !ok || d.path != p || s.isForbiddenByLevel(v, now, &d) || !s.allows(v, now, &d, o) {
		return past, false
	}
	name, _ := sharedNames.Get(v, id)
	past = PastShare{File: name.path, With: s.withoutFormerMembers(v, now), Created: s.created, Expires: s.expires}
	for _, b := range s.backers {
		if s.isBackedBy(v, now, &b, &d, o) {
			past.Backers = append(past.Backers, b.who)
		}
	}
	return past, true
}

// SharedAt returns when a share was created or restored. ok is false if the history does not go back that far.
func SharedAt(v *kv.PastView, id command.ID) (m kv.Moment, ok bool) { return shares.InsertedAt(v, id) }

// SharedFile returns the current path of the shared file or folder, or "" if the share or the item was deleted.
func SharedFile(r kv.Reader, id command.ID) string {
	s, ok := shares.Get(r, id)
	if !ok {
		return ""
	}
	chain := loadChain(r, mustItem(r, s.item))
	if d, ok := chain.driveOf(r); ok {
		return d.pathOf(chain)
	}
	return ""
}
