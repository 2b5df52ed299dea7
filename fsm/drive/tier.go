package drive

import (
	"cmp"

	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// setTier schedules a move of a file's current version to another tier.
func (e *edit) setTier(req *pb.SetFileTier) error {
	p, err := e.locate(req.Path, command.Read, command.Write)
	if err != nil {
		return err
	}
	if p.viaShare != nil {
		return errNotThroughShare("changing the tier of a file")
	}
	chain, err := p.requireFile(e.tx)
	if err != nil {
		return err
	}
	v := chain.last().current
	return e.moveVersion(&p.drive, p.fullPath(), &v, req.Tier)
}

// moveVersion reserves space for a version in another tier. The cluster copies the bytes in the background. It
// replaces a pending move to a different tier, so requesting the version's current tier cancels a move.
func (e *edit) moveVersion(d *drive, path string, v *version, tier string) error {
	if pending, ok := pendingMove(e.tx, v.id); ok {
		if pending.Tier == tier && pending.drive == d.root {
			pending.extendAndStore(e.tx)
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
	upload := Upload{
		ID: e.tx.NewID(), Tier: tier, Size: v.size, SHA256: v.sha256[:], Path: path, Source: v.object, SourceTier: v.tier,
		drive: d.root, Target: path, key: moveKey(v.id), by: e.author(), moves: v.id,
	}
	e.reserve(&upload)
	upload.extendAndStore(e.tx)
	recordStaleObject(e.tx, staleObject{file: v.file, version: v.id, object: upload.Object, moved: true})
	return nil
}

func moveKey(version command.ID) string { return uploadKey("move", version.String()) }

func pendingMove(r kv.Reader, version command.ID) (Upload, bool) {
	return uploadsByKey.Find(r, kv.StringKey(moveKey(version)))
}

// MovedVersion returns the version that a move is for, or the zero id for a user's upload.
func (u *Upload) MovedVersion() command.ID { return u.moves }

// problem returns the reason why a move is stalled, or "".
func (u *Upload) problem(r kv.Reader) string {
	if u.moves == none {
		return ""
	}
	if source, _ := FindObject(r, u.Source); source.Damage != "" {
		return "the file is damaged: " + source.Damage
	}
	return u.Problem
}

// expireUpload discards an expired upload. A move is extended instead while its version exists, because the user
// still expects it to happen.
func (e *edit) expireUpload(upload *Upload) {
	if e.tx.Format >= 4 && upload.moves != none {
		if _, _, _, ok := findVersion(e.tx, upload.moves); ok {
			upload.extendAndStore(e.tx)
			return
		}
	}
	e.discardUpload(upload)
}

// finishMove points a version at the object that its move has written. If the version was deleted in the meantime,
// the object is discarded.
func (e *edit) finishMove(upload *Upload) {
	v, chain, d, ok := findVersion(e.tx, upload.moves)
	switch {
	case !ok, d.root != upload.drive && e.tx.Format < 4:
		e.discardUpload(upload)
	case d.root != upload.drive:
		finishMoveInOtherDrive(e.tx, upload, &d, chain, v)
	default:
		e.endUpload(upload)
		replaceObject(e.tx, chain, v, upload.Object, upload.Tier)
	}
}

// finishMoveInOtherDrive finishes a move whose file has left the drive that reserved the space. If the new drive
// cannot take it, the move stays pending.
func finishMoveInOtherDrive(tx *command.Tx, upload *Upload, d *drive, chain ancestorChain, v version) {
	err := tx.Step(func() error {
		e := newEdit(tx)
		e.endUpload(upload)
		e.markChanged(d)
		replaceObject(tx, chain, v, upload.Object, upload.Tier)
		return e.finish()
	})
	if err != nil { // do not show err: it may name a drive that is hidden from those who see the move
		upload.Problem = "the file is now in a drive that cannot use the tier, or has no space there"
		uploads.Put(tx.Tx, *upload)
	}
}

// replaceObject points a version at another object with the same bytes, and updates the tallies of its file's chain.
func replaceObject(tx *command.Tx, chain ancestorChain, v version, object uint64, tier string) {
	old := v
	v.object, v.tier = object, tier
	versions.Put(tx.Tx, v)
	useObject(tx, &v)
	releaseObject(tx, old.object, false)
	noteMovedCopy(tx, &old)
	recordStaleObject(tx, staleObject{file: v.file, version: v.id, object: old.object, moved: true})
	if chain.last().current.id == v.id {
		chain.last().current = v
	}
	chain.addToTallies(tx, storageTally(v.tier, v.size).minus(storageTally(old.tier, old.size)))
}

// changeTier sets the tier for new files. The caller must store the drive and update its claims.
func (d *drive) changeTier(tx *command.Tx, tier string) error {
	if err := cmp.Or(d.checkTier(tx, tx.Time, tier), checkNotDraining(tx, tier)); err != nil {
		return err
	}
	if err := claim.EnsureResource(tx, tierResource(tier)); err != nil {
		return err
	}
	d.accrue(tx)
	if d.billing.term.until != 0 { // a term covers the drive's tier, so report the usage so far under the old one
		d.reportUsage(tx)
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
	e := newEdit(tx)
	res := &pb.RetierVersionsResponse{Index: tx.Index}
	s, err := e.locateScope(req.Path, "changing the tier of a file", command.Read, command.Write)
	if err != nil {
		return nil, err
	}
	if err := s.drive.checkTier(tx, tx.Time, req.Tier); err != nil {
		return nil, err
	}
	// The caller's list of moves would name the files of the entries that are hidden from the caller.
	s.mayRead = func(entry *item) bool {
		return e.mayReadWholeEntry(&s.drive, entry) && e.mayReadFormerFolder(&s.drive, entry)
	}
	res.Cursor, err = s.walk(tx, req.Cursor, tx.StepDone, func(id command.ID) error {
		v, chain, _, _ := findVersion(tx, id)
		if v.created > tx.Time-req.OlderThanSeconds*calendar.Second {
			return nil
		}
		if v.tier != req.Tier {
			res.Versions++
		}
		return e.moveVersion(&s.drive, s.drive.pathOf(chain), &v, req.Tier)
	})
	if err != nil {
		return nil, err
	}
	return res, e.finish()
}
