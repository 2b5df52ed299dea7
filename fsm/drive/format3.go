package drive

import (
	"crypto/sha256"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// salvageFormat3 puts the file at the path of the request, whoever can read it there.
func salvageFormat3(tx *command.Tx, req *statev1.SalvageObjectRequest) (*statev1.DriveDone, error) {
	if _, _, ok := bucket.TierNamed(tx, req.Tier); !ok || len(req.Sha256) != sha256.Size {
		return nil, fault.Invalid.New("salvaging an object requires an existing tier and a SHA-256")
	}
	switch o, known := objects.Get(tx, kv.Uint64Key(req.Object)); {
	case !known:
		countTier(tx, req.Tier, 1)
		g := globalsOf(tx)
		g.lastObject = max(g.lastObject, req.Object)
		globalTable.Put(tx.Tx, g)
	case o.State != Condemned || o.Tier != req.Tier:
		return nil, fault.Exists.New("object %s is in use", ObjectKey(req.Object))
	case o.DeleteAt <= tx.Time:
		return nil, fault.Conflict.New("object %s is being deleted", ObjectKey(req.Object))
	default:
		garbage.Delete(tx.Tx, garbageKey{o.DeleteAt, o.Number})
	}
	e := newEdit(tx)
	to, err := e.locate(req.Path, command.Write)
	if err != nil {
		return nil, err
	}
	v := version{
		id: tx.NewID(), object: req.Object, tier: req.Tier, size: req.Size, sha256: [sha256.Size]byte(req.Sha256),
		by: e.author(), created: tx.Time, modified: tx.Time,
	}
	useObject(tx, &v)
	if err := e.putBeside(&to, v); err != nil {
		return nil, err
	}
	return &statev1.DriveDone{}, e.finish()
}
