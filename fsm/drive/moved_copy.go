package drive

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// maxSharedObjects limits the former objects that are recorded for a version. The oldest are kept.
const maxSharedObjects = 16

// movedCopy lists the objects that a version shared with its copies before it moved to another tier, so that the
// Copies query can still find it. The row is deleted with the version. Files that merely have the same content do
// not share objects.
type movedCopy struct {
	version command.ID
	objects []uint64
}

func (m *movedCopy) fields(f kv.Fields) kv.Fields {
	return kv.List(f.With(m.version.Fields), &m.objects, maxSharedObjects, func(object *uint64, f kv.Fields) kv.Fields { return f.Uint(object) })
}

var (
	movedCopies = kv.NewTable(&Schema, "drive/moved_copy", (*movedCopy).fields, func(m movedCopy) command.ID { return m.version }, 0)

	movedCopiesByObject = kv.NewIndex(&Schema, movedCopies, "drive/moved_copy_by_object", func(m movedCopy, add func(kv.Uint64Key)) {
		for _, object := range m.objects {
			add(kv.Uint64Key(object))
		}
	})
)

// noteMovedCopy records the former object of a version that has just moved, if any copy uses or used that object.
func noteMovedCopy(tx *command.Tx, old *version) {
	if tx.Format < 4 {
		return
	}
	key := kv.Uint64Key(old.object)
	hasOtherUser := len(firstN(versionsByObject.Scan(tx, key, nil, false), 1)) > 0
	if !hasOtherUser && len(firstN(movedCopiesByObject.Scan(tx, key, nil, false), 1)) == 0 {
		return
	}
	moved, _ := movedCopies.Get(tx, old.id)
	if len(moved.objects) < maxSharedObjects && !slices.Contains(moved.objects, old.object) {
		movedCopies.Put(tx.Tx, movedCopy{old.id, slices.Concat(moved.objects, []uint64{old.object})})
	}
}
