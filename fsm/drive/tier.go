package drive

import (
	"cmp"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	pb "acquired/proto/acquired/v1"
)

// setTier reserves space for a file's current version in another tier, and leaves the copying to the
// cluster. It replaces a pending move, so asking for the present tier cancels one.
func (e *edit) setTier(req *pb.SetFileTier) error {
	p, err := e.locate(req.Path, command.Read, command.Write)
	if err != nil {
		return err
	}
	if p.via != nil {
		return errNotThroughShare("changing the tier of a file")
	}
	c, err := p.mustBeFile(e.tx)
	if err != nil {
		return err
	}
	v := c.last().current
	key := uploadKey("move", v.id.String())
	if pending, ok := uploadsByKey.Find(e.tx, kv.StringKey(key)); ok {
		if pending.Tier == req.Tier && pending.drive == p.drive.root {
			pending.prolong(e.tx)
			return nil
		}
		e.discardUpload(&pending)
	}
	if v.tier == req.Tier {
		return nil
	}
	if err := cmp.Or(e.checkPaid(&p.drive), p.drive.checkTier(e.tx, e.now, req.Tier)); err != nil {
		return err
	}
	u := Upload{
		ID: e.tx.NewID(), Tier: req.Tier, Size: v.size, SHA256: v.sha256[:], Path: p.fullPath(), Source: v.object, SourceTier: v.tier,
		drive: p.drive.root, Target: p.fullPath(), key: key, by: e.author(), moves: v.id,
	}
	e.reserve(&u)
	u.prolong(e.tx)
	return nil
}

// finishMove points a version to its new object. The copy is discarded if the version was deleted, or
// has left the drive that reserved the space.
func (e *edit) finishMove(u *Upload) {
	v, c, d, ok := findVersion(e.tx, u.moves)
	if !ok || d.root != u.drive {
		e.discardUpload(u)
		return
	}
	e.endUpload(u)
	was := v
	v.object, v.tier = u.Object, u.Tier
	versions.Put(e.tx.Tx, v)
	useObject(e.tx, &v)
	releaseObject(e.tx, was.object, false)
	if c.last().current.id == v.id {
		c.last().current = v
	}
	c.add(e.tx, stored(v.tier, v.size).minus(stored(was.tier, was.size)))
}
