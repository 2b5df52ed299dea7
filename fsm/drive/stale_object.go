package drive

import (
	"fmt"
	"iter"
	"math"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// staleObject links a file to an object that holds its data, although none of its versions may use that object: the
// object of a deleted version, or the source or target of a move between tiers. Destroying the file also deletes
// these objects. The row is deleted with the object or the file.
type staleObject struct {
	file, version command.ID
	object        uint64
	// moved is set if the version continues in another object, as after a move, so this one is only a duplicate.
	moved bool
}

func (r *staleObject) fields(f kv.Fields) kv.Fields {
	return f.With(r.file.Fields, r.version.Fields).Uint(&r.object).Bool(&r.moved)
}

type staleObjectKey struct {
	file   command.ID
	object uint64
}

// AppendKey implements kv.Key.
func (k staleObjectKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(k.file.AppendKey(b), k.object)
}

func (r staleObject) key() staleObjectKey { return staleObjectKey{r.file, r.object} }

var (
	staleObjects         = kv.NewTable(&Schema, "drive/remnant", (*staleObject).fields, staleObject.key, 0)
	staleObjectsByNumber = kv.NewIndex(&Schema, staleObjects, "drive/remnant_by_object",
		func(s staleObject, add func(kv.Uint64Key)) { add(kv.Uint64Key(s.object)) })
)

func recordStaleObject(tx *command.Tx, stale staleObject) {
	if tx.Format >= 4 {
		staleObjects.Put(tx.Tx, stale)
	}
}

func staleObjectsOf(r kv.Reader, file command.ID) iter.Seq[staleObject] {
	return staleObjects.Between(r, staleObjectKey{file, 0}, staleObjectKey{file, math.MaxUint64})
}

// purgeStaleObjects deletes up to budget rows of a file that is being purged, and returns how many it deleted. With
// destroy, it also erases the file's stale objects and lost versions.
func purgeStaleObjects(tx *command.Tx, file command.ID, destroy bool, budget int) (rows int) {
	for _, r := range firstN(staleObjectsOf(tx, file), budget) {
		staleObjects.Delete(tx.Tx, r.key())
		if destroy {
			r.erase(tx)
		}
		rows++
	}
	if destroy {
		for _, lost := range firstN(lostByFile.Scan(tx, file, nil, false), budget-rows) {
			lost.erase(tx)
			rows++
		}
	}
	return rows
}

// erase cancels the version's pending move, and schedules the object for immediate deletion unless a copy of the
// file still uses it.
func (r *staleObject) erase(tx *command.Tx) {
	if move, ok := pendingMove(tx, r.version); ok {
		e := newEdit(tx)
		e.discardUpload(&move)
		if err := e.finish(); err != nil {
			panic(fmt.Sprintf("drive: freeing space was refused: %v", err))
		}
	}
	if o, ok := FindObject(tx, r.object); ok && o.State == Condemned {
		o.endGrace(tx)
	}
}

// erase deletes the record of a lost version, and schedules its object for immediate deletion.
func (l *lostVersion) erase(tx *command.Tx) {
	lostVersions.Delete(tx.Tx, kv.Uint64Key(l.object))
	adoptGarbage(tx, Object{Number: l.object, Tier: l.tier, Size: l.size, SHA256: l.sha256}, 0)
}

// adoptGarbage records an unknown object as condemned. It returns false if the object is already known, or its tier
// does not exist.
func adoptGarbage(tx *command.Tx, o Object, delay int64) bool {
	_, known := FindObject(tx, o.Number)
	if _, _, ok := bucket.TierNamed(tx, o.Tier); known || !ok {
		return false
	}
	countTier(tx, o.Tier, 1)
	o.condemn(tx, delay)
	return true
}
