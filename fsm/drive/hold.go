package drive

import (
	"fmt"
	"iter"

	"acquired/fsm/bucket"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/pause"
)

// After a restore, some objects that look like garbage may have been in use: since the backup, an upload may have
// finished, or a file may have been salvaged or taken out of the trash. Their deletion is put on hold, and their
// grace period starts when the cluster resumes. Destroying a file or freeing garbage still deletes them.

const (
	heldKind = "objects"
	// heldDue is the deletion time that marks an object as held. It is in the year 2116.
	heldDue = 1 << 62
)

func init() {
	pause.Define(pause.Effect{
		Kind: heldKind, What: "deletions of stored objects that may have been in use since the backup", Action: "delete them after their grace period",
		Hold: holdGarbage, Waiting: describeHeldGarbage, Release: releaseHeldGarbage,
	})
}

// holdGarbage postpones the deletion of the backup's garbage that may have been in use since.
func holdGarbage(tx *command.Tx, r *command.Restore) bool {
	for g := range garbage.All(r.Backup) {
		o, ok := FindObject(tx, g.Object)
		if !ok || g.Parts || g.Early || o.State != Condemned || !o.mayBeInUse(r) {
			continue
		}
		garbage.Delete(tx.Tx, garbageKey{o.DeleteAt, o.Number})
		o.condemn(tx, heldDue-tx.Time)
	}
	return true
}

// mayBeInUse reports whether an object that is garbage in the backup may have become part of a file since.
func (o *Object) mayBeInUse(r *command.Restore) bool {
	current, ok := FindObject(r.Cluster, o.Number)
	if ok && (current.State == Live || current.DeleteAt >= heldDue) {
		return true
	}
	return !pause.KnowsSince(r) && o.neverFinished()
}

// deletionDelay returns how long to keep an object that is being condemned. This is normally the grace period, but
// the object is held if a timer from a restored backup condemns it.
func (o *Object) deletionDelay(tx *command.Tx, grace int64) int64 {
	if tx.Format < pause.Format || tx.Command != "drive.expire" {
		return grace
	}
	p, holds := pause.Holding(tx, heldKind)
	created := int64(o.Number>>20) * calendar.Second // see newObject
	if holds && created <= p.Time && (o.neverFinished() || tx.Time < p.CaughtUp()) {
		return heldDue - tx.Time
	}
	return grace
}

func heldGarbage(r kv.Reader) iter.Seq[Garbage] { return garbage.From(r, garbageKey{due: heldDue}) }

func describeHeldGarbage(r kv.Reader) iter.Seq[string] {
	return func(yield func(string) bool) {
		for g := range heldGarbage(r) {
			if !yield(fmt.Sprintf("%s in tier %s, %d bytes", ObjectKey(g.Object), g.Tier, mustObject(r, g.Object).Size)) {
				return
			}
		}
	}
}

// releaseHeldGarbage starts the grace period for one batch of held objects, and reports whether it was the last.
func releaseHeldGarbage(tx *command.Tx, _ bool) (done bool) {
	page := firstN(heldGarbage(tx), pause.Step)
	for _, g := range page {
		garbage.Delete(tx.Tx, garbageKey{g.Due, g.Object})
		o := mustObject(tx, g.Object)
		store, _, _ := bucket.TierNamed(tx, o.Tier)
		o.condemn(tx, max(store.Grace, lateUploadWindow+1))
	}
	return len(page) < pause.Step
}
