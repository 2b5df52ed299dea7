package drive

import (
	"crypto/sha256"
	"math"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// damagedObject indexes damaged objects by their expected hash, so that an upload of that content can repair them.
type damagedObject struct {
	sha256 [sha256.Size]byte
	number uint64
}

func (d *damagedObject) fields(f kv.Fields) kv.Fields { return f.Array(d.sha256[:]).Uint(&d.number) }

// AppendKey implements kv.Key.
func (d damagedObject) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(append(b, d.sha256[:]...), d.number)
}

var damagedObjects = kv.NewTable(&Schema, "drive/damaged", (*damagedObject).fields, func(d damagedObject) damagedObject { return d }, 0)

func indexDamage(tx *command.Tx, o *Object) {
	switch {
	case tx.Format < 4:
	case o.Damage == "" || o.State != Live:
		damagedObjects.Delete(tx.Tx, damagedObject{o.SHA256, o.Number})
	default:
		damagedObjects.Put(tx.Tx, damagedObject{o.SHA256, o.Number})
	}
}

// maxRepaired limits the versions that one upload examines for repair.
const maxRepaired = 1000

// repair points damaged versions at the object of a freshly uploaded version with the same content, so that their
// ids and shares work again. It only repairs versions in the upload's drive, because the hash of a large upload is
// supplied by the uploader and not verified.
func (e *edit) repair(to *resolvedPath, fresh *version) {
	if e.tx.Format < 4 {
		return
	}
	remaining := maxRepaired
	candidates := damagedObjects.Between(e.tx, damagedObject{fresh.sha256, 0}, damagedObject{fresh.sha256, math.MaxUint64})
	for _, damaged := range firstN(candidates, maxRepaired) {
		for _, user := range firstN(versionsByObject.Scan(e.tx, kv.Uint64Key(damaged.number), nil, false), remaining) {
			remaining--
			v, chain, d, ok := findVersion(e.tx, user.id)
			if ok && d.root == to.drive.root && v.size == fresh.size {
				e.markChanged(&d)
				e.switchObject(chain, v, fresh.object, fresh.tier)
				to.base = loadChain(e.tx, mustItem(e.tx, to.base.last().id)) // its tallies may have changed
			}
		}
		o := mustObject(e.tx, damaged.number)
		indexDamage(e.tx, &o)
	}
}

// switchObject is like replaceObject, but also updates the version's pending move. The move is cancelled if the new
// object is already in its target tier, and otherwise copies from the new object.
func (e *edit) switchObject(chain ancestorChain, v version, object uint64, tier string) {
	replaceObject(e.tx, chain, v, object, tier)
	move, ok := pendingMove(e.tx, v.id)
	switch {
	case !ok:
	case move.Tier == tier:
		e.discardUpload(&move)
	default:
		move.Source, move.SourceTier, move.Problem = object, tier, ""
		uploads.Put(e.tx.Tx, move)
	}
}
