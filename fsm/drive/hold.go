package drive

import (
	"fmt"
	"iter"

	"acquired/fsm/bucket"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/internal/pause"
	"acquired/fsm/kv"
)

// A restore holds the deletion of objects that may have been files when it began: an upload has finished
// since the backup, or a file was salvaged or taken out of the trash. Their grace period begins when the
// cluster resumes. Destroying a file or freeing garbage deletes them all the same.

const (
	heldKind = "objects"
	// heldDue is the due time of a held object, in the year 2116.
	heldDue = 1 << 62
)

func init() {
	pause.Define(pause.Effect{
		Kind: heldKind, What: "deletions of stored objects that may have been in use since the backup", Action: "delete them after their grace period",
		Hold: holdGarbage, Waiting: describeHeldGarbage, Release: releaseHeldGarbage,
	})
}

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

// mayBeInUse reports whether garbage of the backup may have become a file since.
func (o *Object) mayBeInUse(r *command.Restore) bool {
	current, ok := FindObject(r.Cluster, o.Number)
	if ok && (current.State == Live || current.DeleteAt >= heldDue) {
		return true
	}
	return !pause.KnowsSince(r) && o.neverFinished()
}

// delayAfterRestore returns how long an object that is being condemned must stay. That is the grace period,
// unless a timer from a restored backup condemns it.
func (o *Object) delayAfterRestore(tx *command.Tx, grace int64) int64 {
	if tx.Format < pause.Format || tx.Command != "drive.expire" {
		return grace
	}
	p, holds := pause.Holding(tx, heldKind)
	created := int64(o.Number>>20) * calendar.Second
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

func releaseHeldGarbage(tx *command.Tx, _ bool) (done bool) {
	page := first(heldGarbage(tx), pause.Step)
	for _, g := range page {
		garbage.Delete(tx.Tx, garbageKey{g.Due, g.Object})
		o := mustObject(tx, g.Object)
		store, _, _ := bucket.TierNamed(tx, o.Tier)
		o.condemn(tx, max(store.Grace, lateUploads+1))
	}
	return len(page) < pause.Step
}
