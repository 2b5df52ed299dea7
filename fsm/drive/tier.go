package drive

import (
	"cmp"

	"acquired/fsm/calendar"
	"acquired/fsm/claim"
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
	return e.moveVersion(&p.drive, p.fullPath(), &v, req.Tier)
}

// moveVersion is setTier for any version.
func (e *edit) moveVersion(d *drive, path string, v *version, tier string) error {
	if pending, ok := pendingMove(e.tx, v.id); ok {
		if pending.Tier == tier && pending.drive == d.root {
			pending.prolong(e.tx)
			return nil
		}
		e.discardUpload(&pending)
	}
	if v.tier == tier {
		return nil
	}
	if err := cmp.Or(e.checkPaid(d), d.checkTier(e.tx, e.now, tier), checkNotDraining(e.tx, tier)); err != nil {
		return err
	}
	u := Upload{
		ID: e.tx.NewID(), Tier: tier, Size: v.size, SHA256: v.sha256[:], Path: path, Source: v.object, SourceTier: v.tier,
		drive: d.root, Target: path, key: moveKey(v.id), by: e.author(), moves: v.id,
	}
	e.reserve(&u)
	u.prolong(e.tx)
	keepRemnant(e.tx, remnant{file: v.file, version: v.id, object: u.Object, moved: true})
	return nil
}

func moveKey(version command.ID) string { return uploadKey("move", version.String()) }

func pendingMove(r kv.Reader, version command.ID) (Upload, bool) {
	return uploadsByKey.Find(r, kv.StringKey(moveKey(version)))
}

// MovedVersion returns the version that a move is for, or the zero id for a user's upload.
func (u *Upload) MovedVersion() command.ID { return u.moves }

// problem returns why a move has not finished.
func (u *Upload) problem(r kv.Reader) string {
	if u.moves == none {
		return ""
	}
	if source, _ := FindObject(r, u.Source); source.Damage != "" {
		return "the file is damaged: " + source.Damage
	}
	return u.Problem
}

// expireUpload discards an upload. A move stays for as long as its version does: somebody counts on it.
func (e *edit) expireUpload(u *Upload) {
	if e.tx.Format >= 4 && u.moves != none {
		if _, _, _, ok := findVersion(e.tx, u.moves); ok {
			u.prolong(e.tx)
			return
		}
	}
	e.discardUpload(u)
}

// finishMove points a version to its new object. The copy is discarded if the version was deleted.
func (e *edit) finishMove(u *Upload) {
	v, c, d, ok := findVersion(e.tx, u.moves)
	switch {
	case !ok, d.root != u.drive && e.tx.Format < 4:
		e.discardUpload(u)
	case d.root != u.drive:
		finishMoveInOtherDrive(e.tx, u, &d, c, v)
	default:
		e.endUpload(u)
		replaceObject(e.tx, c, v, u.Object, u.Tier)
	}
}

// finishMoveInOtherDrive is for a file that has left the drive that reserved the space.
func finishMoveInOtherDrive(tx *command.Tx, u *Upload, d *drive, c chain, v version) {
	err := tx.Step(func() error {
		e := newEdit(tx)
		e.endUpload(u)
		e.touch(d)
		replaceObject(tx, c, v, u.Object, u.Tier)
		return e.finish()
	})
	if err != nil { // which may name a drive that those who see the move cannot
		u.Problem = "the file is now in a drive that cannot use the tier, or has no space there"
		uploads.Put(tx.Tx, *u)
	}
}

// replaceObject points a version, whose file has the chain, to another object with the same bytes.
func replaceObject(tx *command.Tx, c chain, v version, object uint64, tier string) {
	was := v
	v.object, v.tier = object, tier
	versions.Put(tx.Tx, v)
	useObject(tx, &v)
	releaseObject(tx, was.object, false)
	noteMovedCopy(tx, &was)
	keepRemnant(tx, remnant{file: v.file, version: v.id, object: was.object, moved: true})
	if c.last().current.id == v.id {
		c.last().current = v
	}
	c.add(tx, stored(v.tier, v.size).minus(stored(was.tier, was.size)))
}

// changeTier sets the tier of new files. The caller writes the drive and updates its claims.
func (d *drive) changeTier(tx *command.Tx, tier string) error {
	if err := cmp.Or(d.checkTier(tx, tx.Time, tier), checkNotDraining(tx, tier)); err != nil {
		return err
	}
	if err := claim.EnsureResource(tx, tierResource(tier)); err != nil {
		return err
	}
	d.accrue(tx)
	if d.billing.term.until != 0 { // a term covers the drive's tier, so what has accrued belongs to the former one
		d.report(tx)
	}
	countTier(tx, d.tier, -1)
	countTier(tx, tier, 1)
	d.tier = tier
	return nil
}

// Retier moves all versions at and below a path to a tier, a page at a time.
var Retier = command.Since(4, command.Routine(command.Define(&Commands, "drive.retier", mayRetier, retier)))

func mayRetier(_ kv.Reader, req *pb.RetierVersionsRequest) ([]command.Need, error) {
	needs, _ := command.Public(nil, req)
	return needs, cmp.Or(checkAddresses(req.Path), checkAge(req.OlderThanSeconds))
}

func retier(tx *command.Tx, req *pb.RetierVersionsRequest) (*pb.RetierVersionsResponse, error) {
	e, res := newEdit(tx), &pb.RetierVersionsResponse{Index: tx.Index}
	s, err := e.locateScope(req.Path, "changing the tier of a file", command.Read, command.Write)
	if err != nil {
		return nil, err
	}
	if err := s.drive.checkTier(tx, tx.Time, req.Tier); err != nil {
		return nil, err
	}
	res.Cursor, err = s.walk(tx, req.Cursor, tx.StepDone, func(id command.ID) error {
		v, c, _, _ := findVersion(tx, id)
		if v.created > tx.Time-req.OlderThanSeconds*calendar.Second {
			return nil
		}
		if v.tier != req.Tier {
			res.Versions++
		}
		return e.moveVersion(&s.drive, s.drive.pathOf(c), &v, req.Tier)
	})
	if err != nil {
		return nil, err
	}
	return res, e.finish()
}
