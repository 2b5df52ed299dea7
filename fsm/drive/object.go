package drive

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/bucket"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
)

// ObjectState is the stage of an object's life cycle. The values are stored, so they must not change.
type ObjectState uint8

const (
	// Incoming objects belong to an upload or a move. The store may not have them yet.
	Incoming ObjectState = iota
	// Live objects hold the content of at least one version.
	Live
	// Condemned objects are scheduled for deletion. They may not exist in the store.
	Condemned
)

// Object is the record of an object in a store.
type Object struct {
	Number uint64
	Tier   string
	Size   uint64
	// SHA256 is zero while the object is incoming.
	SHA256 [sha256.Size]byte
	State  ObjectState
	// DeleteAt is the log time from which a condemned object may be deleted.
	DeleteAt int64
	// Damage describes the problem that a scrub found, or is empty.
	Damage string
}

func (o *Object) fields(f kv.Fields) kv.Fields {
	return f.Uint(&o.Number).Text(&o.Tier).Uint(&o.Size).Array(o.SHA256[:]).Uint8((*uint8)(&o.State)).Int(&o.DeleteAt).Text(&o.Damage)
}

// Garbage is a scheduled deletion from a store.
type Garbage struct {
	Due    int64
	Object uint64
	Tier   string
	// Parts is set if only the parts of unfinished uploads are to be deleted, and not the object.
	Parts bool
	// Early is set if the object is deleted but its record is kept, because a late upload may recreate it.
	Early bool
}

func (g *Garbage) fields(f kv.Fields) kv.Fields {
	f = f.Int(&g.Due).Uint(&g.Object).Text(&g.Tier).Bool(&g.Parts)
	if f.End(!g.Early) {
		return f
	}
	return f.Bool(&g.Early)
}

type garbageKey struct {
	due    int64
	object uint64
}

// AppendKey implements kv.Key.
func (k garbageKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, uint64(k.due)), k.object)
}

// tierUse counts the drives and objects of a tier.
type tierUse struct {
	tier string
	n    int64
}

func (u *tierUse) fields(f kv.Fields) kv.Fields { return f.Text(&u.tier).Int(&u.n) }

var (
	objects  = kv.NewTable(&Schema, "drive/object", (*Object).fields, func(o Object) kv.Uint64Key { return kv.Uint64Key(o.Number) }, 0)
	garbage  = kv.NewTable(&Schema, "drive/garbage", (*Garbage).fields, func(g Garbage) garbageKey { return garbageKey{g.Due, g.Object} }, 0)
	tierUses = kv.NewTable(&Schema, "drive/tier_use", (*tierUse).fields, func(u tierUse) kv.StringKey { return kv.StringKey(u.tier) }, kv.Resident)
)

func countTier(tx *command.Tx, tier string, change int64) {
	use, _ := tierUses.Get(tx, kv.StringKey(tier))
	if use.n+change == 0 {
		tierUses.Delete(tx.Tx, kv.StringKey(tier))
		return
	}
	tierUses.Put(tx.Tx, tierUse{tier, use.n + change})
}

func tierInUse(r kv.Reader, tier string) bool { return tierUses.Ref(r, kv.StringKey(tier)) != nil }

// ObjectPrefix starts the keys of all objects.
const ObjectPrefix = "o/"

// ObjectKey returns the key of an object in its store. Keys sort in numeric order, and objects created within the
// same period of about four minutes share a directory.
func ObjectKey(number uint64) string {
	return fmt.Sprintf("%s%09x/%07x", ObjectPrefix, number>>28, number&(1<<28-1))
}

// ParseObjectKey is the inverse of ObjectKey.
func ParseObjectKey(key string) (number uint64, ok bool) {
	number, err := strconv.ParseUint(strings.Replace(strings.TrimPrefix(key, ObjectPrefix), "/", "", 1), 16, 64)
	return number, err == nil && ObjectKey(number) == key
}

// Each second has 2^20 object numbers. The counter prevents their reuse after a restore within the same second, or
// on a cluster whose clock is behind.
var _ = kv.NewCounter(&Schema, kv.Counter{
	Name: "objects", PerSecond: 1 << 20,
	Last: func(r kv.Reader) uint64 { return globalsOf(r).lastObject },
	Raise: func(tx *kv.Tx, last uint64) {
		g := globalsOf(tx)
		g.lastObject = last
		globalTable.Put(tx, g)
	},
})

// microsecondObjectsFormat is the first format in which a cluster and its clone rarely choose the same object
// number. Before it, both started each second with the same number.
const microsecondObjectsFormat = 8

// newObject records an incoming object, and returns its number. The number is based on the log time, not the log
// index: indexes repeat after an old backup is restored to a new cluster, which would overwrite the objects written
// since the backup.
func newObject(tx *command.Tx, tier string, size uint64) uint64 {
	g := globalsOf(tx)
	earliest := uint64(tx.Time/calendar.Second) << 20
	if tx.Format >= microsecondObjectsFormat {
		earliest += uint64(tx.Time % calendar.Second / 1000)
	}
	g.lastObject = max(g.lastObject+1, earliest)
	globalTable.Put(tx.Tx, g)
	objects.Insert(tx.Tx, Object{Number: g.lastObject, Tier: tier, Size: size})
	countTier(tx, tier, 1)
	return g.lastObject
}

func mustObject(r kv.Reader, number uint64) Object {
	o, ok := objects.Get(r, kv.Uint64Key(number))
	if !ok {
		panic("drive: no object " + ObjectKey(number))
	}
	return o
}

// useObject marks the object of a version as live.
func useObject(tx *command.Tx, v *version) {
	objects.Put(tx.Tx, Object{Number: v.object, Tier: v.tier, Size: v.size, SHA256: v.sha256, State: Live})
}

// releaseObject condemns an object unless a version still uses it. With destroy, there is no grace period.
func releaseObject(tx *command.Tx, number uint64, destroy bool) {
	for range versionsByObject.Scan(tx, kv.Uint64Key(number), nil, false) {
		return
	}
	o := mustObject(tx, number)
	delay := int64(0)
	store, _, _ := bucket.TierNamed(tx, o.Tier)
	if !destroy {
		delay = o.deletionDelay(tx, store.Grace)
	}
	o.condemn(tx, delay)
}

// condemn schedules the object for deletion after a delay.
func (o *Object) condemn(tx *command.Tx, delay int64) {
	o.State, o.DeleteAt = Condemned, tx.Time+delay
	objects.Put(tx.Tx, *o)
	garbage.Put(tx.Tx, Garbage{Due: o.DeleteAt, Object: o.Number, Tier: o.Tier})
}

// lateUploadWindow bounds how long after an upload ends a request with a still-valid signed URL can reach the store.
const lateUploadWindow = 3600 * calendar.Second

// discardIncoming condemns the object of an upload that did not become a file. The object gets the
// grace period, because after a restore it may be a file that the backup does not know.
func discardIncoming(tx *command.Tx, number uint64, hasParts bool) {
	o := mustObject(tx, number)
	store, _, _ := bucket.TierNamed(tx, o.Tier)
	o.condemn(tx, o.deletionDelay(tx, max(store.Grace, lateUploadWindow+1)))
	if hasParts {
		for _, due := range []int64{tx.Time, tx.Time + lateUploadWindow} {
			garbage.Put(tx.Tx, Garbage{Due: due, Object: number, Tier: o.Tier, Parts: true})
		}
	}
}

// DueGarbage returns the deletions that are due at a log time, oldest first. Report completed ones with Swept.
func DueGarbage(r kv.Reader, now int64) iter.Seq[Garbage] {
	return garbage.Between(r, garbageKey{}, garbageKey{due: now + 1})
}

// DueGarbageAfter is DueGarbage for the deletions that follow the one with a due time and an object number.
func DueGarbageAfter(r kv.Reader, due int64, object uint64, now int64) iter.Seq[Garbage] {
	if due > now {
		return func(func(Garbage) bool) {}
	}
	return garbage.Between(r, garbageKey{due, object + 1}, garbageKey{due: now + 1})
}

// Objects returns the objects of all tiers in the order of their keys, starting at a number.
func Objects(r kv.Reader, from uint64) iter.Seq[Object] { return objects.From(r, kv.Uint64Key(from)) }

// FindObject returns the record of an object.
func FindObject(r kv.Reader, number uint64) (Object, bool) {
	return objects.Get(r, kv.Uint64Key(number))
}

// FilesOf returns the path and version of each file that uses an object.
func FilesOf(r kv.Reader, object uint64) iter.Seq2[string, command.ID] {
	return func(yield func(string, command.ID) bool) {
		for v := range versionsByObject.Scan(r, kv.Uint64Key(object), nil, false) {
			if _, chain, d, ok := findVersion(r, v.id); ok && !yield(d.pathOf(chain), v.id) {
				return
			}
		}
	}
}

func (d *drive) pathOf(chain ancestorChain) string {
	return string(d.path) + "/" + chain.relativePath()
}

// The cluster's commands for garbage collection and scrubbing. All are idempotent.
var (
	// Swept removes the records of garbage that has been deleted from its store. An entry without a due time
	// reports the deletion of an object that the state did not know.
	Swept = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "drive.swept", command.Internal, recordSwept))))
	// Checked records the results of a scrub for live objects.
	Checked = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "drive.checked", command.Internal, recordChecked))))
	// Salvage recovers an unknown or condemned object as a file.
	Salvage = command.Since(3, command.Audited(command.Define(&Commands, "drive.salvage", command.Internal, salvage),
		func(req *statev1.SalvageObjectRequest) *command.Note {
			return noteOn("salvage", cmp.Or(req.Path, req.Fallback))
		}))
)

func recordSwept(tx *command.Tx, req *statev1.ObjectsSweptRequest) (*statev1.DriveDone, error) {
	for _, entry := range req.Objects {
		key := garbageKey{entry.DueUnixNanos, entry.Object}
		g, ok := garbage.Get(tx, key)
		garbage.Delete(tx.Tx, key)
		if tx.Format >= 4 && !g.Parts && !g.Early {
			deleteObjectReferences(tx, entry.Object, ok)
		}
		if ok && !g.Parts && !g.Early {
			objects.Delete(tx.Tx, kv.Uint64Key(g.Object))
			countTier(tx, g.Tier, -1)
		}
	}
	return &statev1.DriveDone{}, nil
}

// deleteObjectReferences deletes the rows that refer to an object that has been deleted from its store. It does
// nothing for a known object that was not garbage.
func deleteObjectReferences(tx *command.Tx, number uint64, wasGarbage bool) {
	o, known := FindObject(tx, number)
	if known && !wasGarbage {
		return
	}
	lostVersions.Delete(tx.Tx, kv.Uint64Key(number))
	damagedObjects.Delete(tx.Tx, damagedObject{o.SHA256, number})
	for _, stale := range slices.Collect(staleObjectsByNumber.Scan(tx, kv.Uint64Key(number), nil, false)) {
		staleObjects.Delete(tx.Tx, stale.key())
	}
}

func recordChecked(tx *command.Tx, req *statev1.ObjectsCheckedRequest) (*statev1.DriveDone, error) {
	for _, result := range req.Objects {
		if o, ok := objects.Get(tx, kv.Uint64Key(result.Object)); ok && o.State == Live {
			o.Damage = result.Damage
			objects.Put(tx.Tx, o)
			indexDamage(tx, &o)
		}
	}
	return &statev1.DriveDone{}, nil
}
