package drive

import (
	"cmp"
	"crypto/sha256"
	"iter"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/bucket"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// salvage recovers an object that is in a store, but belongs to no file. If it is a copy of an existing version, it
// is matched to that version. Otherwise it becomes a version of a file: at its former path if nobody gains access
// that way, or else in an admin-only drive. No version is deleted to make room.
func salvage(tx *command.Tx, req *statev1.SalvageObjectRequest) (*statev1.DriveDone, error) {
	if tx.Format < 4 {
		return salvageFormat3(tx, req)
	}
	if _, _, ok := bucket.TierNamed(tx, req.Tier); !ok || len(req.Sha256) != sha256.Size {
		return nil, fault.Invalid.New("salvaging an object requires an existing tier and a SHA-256")
	}
	lost, err := describeSalvaged(tx, req)
	if err != nil {
		return nil, err
	}
	e := newEdit(tx)
	if err := e.reclaimObject(&lost); err != nil {
		return nil, err
	}
	lostVersions.Delete(tx.Tx, kv.Uint64Key(lost.object))
	if err := e.finish(); err != nil {
		return nil, err
	}
	if v, chain, d, ok := findVersion(tx, lost.id); ok && v.sha256 == lost.sha256 && v.size == lost.size {
		e.salvageCopy(&d, chain, v, &lost)
		return &statev1.DriveDone{}, e.finish()
	}
	if lost.id == none || versions.Ref(tx, lost.id) != nil {
		lost.id = tx.NewID()
	}
	useObject(tx, &lost.version)

	// Try the destinations in order of preference. A failed attempt is rolled back.
	var attempts []func(*edit) error
	if lost.audience == forReaders {
		attempts = append(attempts, func(e *edit) error { return e.salvageInPlace(lost) })
	}
	attempts = append(attempts, func(e *edit) error { return e.salvageForAdmins(lost) })
	if req.Fallback != "" {
		attempts = append(attempts, func(e *edit) error { return e.salvageElsewhere(lost, req.Fallback) })
	}
	for _, attempt := range attempts {
		err = tx.Step(func() error {
			e := newEdit(tx)
			if err := attempt(e); err != nil {
				return err
			}
			return e.finish()
		})
		if err == nil {
			return &statev1.DriveDone{}, nil
		}
	}
	return nil, err
}

// describeSalvaged returns the lostVersion of an object. If there is none, it builds one from the object's label.
func describeSalvaged(tx *command.Tx, req *statev1.SalvageObjectRequest) (lostVersion, error) {
	sum := [sha256.Size]byte(req.Sha256)
	if lost, ok := lostVersions.Get(tx, kv.Uint64Key(req.Object)); ok {
		if lost.size != req.Size || lost.sha256 != sum {
			return lost, fault.Conflict.New("the stored object does not match the content that was uploaded").With("damaged", "true")
		}
		recorded, _, _ := bucket.TierNamed(tx, lost.tier)
		if found, _, _ := bucket.TierNamed(tx, req.Tier); found.Name != recorded.Name {
			lost.tier = req.Tier
		}
		// Prefer the version that the label names, even if the record is for a copy of that file.
		if id, ok := command.ParseID(req.Version); ok && versions.Ref(tx, id) != nil && mustVersion(tx, id).file != lost.file {
			lost.id = id
		}
		return lost, nil
	}
	// The high bits of an object's number are the second of its upload. The low bits order uploads within that second.
	origin := cmp.Or(req.Origin, req.Object)
	second := min(origin>>20, uint64(tx.Time/calendar.Second))
	uploaded := int64(second)*calendar.Second + int64(origin&(1<<20-1))
	v := version{
		object: req.Object, tier: req.Tier, size: req.Size, sha256: sum,
		by: tree.RefTo(tx, tx.Caller.Principal), created: uploaded, modified: uploaded,
	}
	if id, ok := command.ParseID(req.Version); ok && versions.Ref(tx, id) != nil {
		v.id = id
	}
	at := pathOfLabel(tx, req.Path)
	return lostVersion{version: v, path: at, audience: audienceOfLabel(tx, at)}, nil
}

// pathOfLabel converts the path in an object's label to a path below /drive. It returns "" if the path is invalid,
// or refers to a share that no longer exists.
func pathOfLabel(r kv.Reader, label string) string {
	a, err := parseAddress(label)
	if err != nil {
		return ""
	}
	if a.share == none {
		return label
	}
	s, ok := shares.Get(r, a.share)
	if !ok {
		return ""
	}
	chain := loadChain(r, mustItem(r, s.item))
	d, ok := chain.driveOf(r)
	if !ok {
		return ""
	}
	return d.pathOf(chain) + strings.Join(a.names, "/")
}

// reclaimObject prepares an object for use by a salvaged version. It counts an unknown object, cancels the deletion
// of a condemned one, or ends the upload that was still unfinished in the backup.
func (e *edit) reclaimObject(lost *lostVersion) error {
	tx := e.tx
	key := ObjectKey(lost.object)
	o, known := FindObject(tx, lost.object)
	if !known {
		countTier(tx, lost.tier, 1)
		g := globalsOf(tx)
		g.lastObject = max(g.lastObject, lost.object)
		globalTable.Put(tx.Tx, g)
		return nil
	}
	switch {
	case o.State == Live || o.Tier != lost.tier:
		return fault.Exists.New("object %s is in use", key)
	case o.State == Condemned && o.DeleteAt <= tx.Time:
		return fault.Conflict.New("object %s is being deleted", key)
	case o.State == Condemned:
		garbage.Delete(tx.Tx, garbageKey{o.DeleteAt, o.Number})
		return nil
	}
	upload, ok := uploads.Get(tx, lost.id)
	if !ok {
		upload, ok = pendingMove(tx, lost.id)
	}
	if !ok || upload.Object != lost.object {
		return fault.Exists.New("object %s belongs to an unfinished upload", key)
	}
	e.endUpload(&upload)
	return nil
}

// salvageCopy handles an object with the same content as the existing version v. If the object is newer than v's,
// it is the result of a move between tiers whose source may have been deleted, so v switches to it. v also switches
// if its own object is damaged. Otherwise the object is a duplicate, and is condemned.
func (e *edit) salvageCopy(d *drive, chain ancestorChain, v version, found *lostVersion) {
	if found.object > v.object || mustObject(e.tx, v.object).Damage != "" {
		e.markChanged(d)
		e.switchObject(chain, v, found.object, found.tier)
		return
	}
	useObject(e.tx, &found.version)
	releaseObject(e.tx, found.object, false)
	recordStaleObject(e.tx, staleObject{file: v.file, version: v.id, object: found.object, moved: true})
}

var errWidensAccess = fault.Denied.New("cannot salvage the file to that destination: it would let more people read it")

// salvageInPlace adds a lost version to its original file, or recreates the file at its former path. It fails if
// more people could read it there.
func (e *edit) salvageInPlace(lost lostVersion) error {
	if file, ok := itemsByID.Find(e.tx, lost.file); ok {
		chain := loadChain(e.tx, file)
		d, ok := chain.driveOf(e.tx)
		if !ok || d.root != lost.drive || chain.inTrash() || lost.hasNewShares(e.tx, chain) {
			return errWidensAccess
		}
		return e.addSalvaged(&d, chain, lost.version, !lost.superseded)
	}
	to, err := e.locate(lost.path, command.Write)
	if err != nil {
		return err
	}
	above, _ := to.base.descend(e.tx, to.names[:max(len(to.names)-1, 0)])
	if to.drive.root != lost.drive || lost.hasNewShares(e.tx, above) {
		return errWidensAccess
	}
	if chain, taken := to.findFile(e.tx); taken {
		if chain.last().current.id.Index > lost.restored {
			return errExists(to.text)
		}
		// The file at this path was renamed or removed after the backup. Rename it, keeping its versions and shares.
		other := chain.detach(e.tx)
		name := nameWithID(other.name, other.current.id)
		if items.Ref(e.tx, itemKey{other.parent, name}) != nil {
			return errExists(name)
		}
		chain[:len(chain)-1].attach(e.tx, other, name)
	}
	return e.createSalvaged(&to, lost.version)
}

// readingShares returns the shares of an item and its ancestors that grant Read on its current and future versions.
func readingShares(r kv.Reader, chain ancestorChain) iter.Seq[share] {
	return func(yield func(share) bool) {
		for i := range chain {
			for s := range sharesByTarget.Scan(r, chain[i].id, nil, false) {
				if s.read && s.version == none && !yield(s) {
					return
				}
			}
		}
	}
}

// hasNewShares reports whether the item is covered by a share that did not cover the version before the restore.
func (l *lostVersion) hasNewShares(r kv.Reader, chain ancestorChain) bool {
	for s := range readingShares(r, chain) {
		if !slices.Contains(l.shares, s.id) {
			return true
		}
	}
	return false
}

// createSalvaged creates a file whose only version is v. Unlike createFile, it keeps v.file as the file's id.
func (e *edit) createSalvaged(to *resolvedPath, v version) error {
	folder, name, err := e.prepareDestination(to, &item{})
	if err != nil {
		return err
	}
	versions.Insert(e.tx.Tx, v)
	folder.markWritten(e.tx)
	folder.attach(e.tx, newFileItem(v), name)
	return nil
}

// addSalvaged adds a version to an existing file. The version becomes current only if mayBeCurrent is set and it is
// at least as new as the current one, so objects can be salvaged in any order.
func (e *edit) addSalvaged(d *drive, chain ancestorChain, v version, mayBeCurrent bool) error {
	file := chain.last()
	if file.tally.rows > maxVersions {
		return fault.Exhausted.New("cannot salvage another version: the file has reached the limit of %d older versions", maxVersions)
	}
	e.markChanged(d)
	v.file = file.id
	versions.Insert(e.tx.Tx, v)
	chain.markWritten(e.tx)
	chain.addToTallies(e.tx, storageTally(v.tier, v.size))
	if mayBeCurrent && v.created >= file.current.created {
		makeCurrent(e.tx, d, chain, v)
		return nil
	}
	listAsOlder(e.tx, d, file.id, v.id)
	return nil
}

// salvageName is the name of the admin-only drive for salvaged files, which is nested in their original drive. If
// the name is taken, a number is appended.
const (
	salvageName      = "salvaged"
	maxSalvageDrives = 100
)

// salvageForAdmins puts a lost version into an admin-only drive inside the drive at its former path.
func (e *edit) salvageForAdmins(lost lostVersion) error {
	switch {
	case lost.path == "":
		return fault.Conflict.New("the file's original path is unknown: specify a destination for it").With("advice", "true")
	case lost.audience == forNobody:
		return fault.Conflict.New("since the restore, the file's drive has an administrator who could not read the file before: specify another destination for it").With("advice", "true")
	}
	from, err := e.locate(lost.path, command.Write)
	if err != nil {
		return fault.Conflict.New("the file's drive does not exist: create the drive, or specify another destination").With("advice", "true")
	}
	return e.salvageInside(&from, lost)
}

// salvageElsewhere puts a lost version at the fallback path of the request. If the first folder of that path does
// not exist, it is created as an admin-only drive.
func (e *edit) salvageElsewhere(lost lostVersion, text string) error {
	to, err := e.locate(text, command.Write)
	if err != nil {
		return err
	}
	if len(to.names) > 1 && !to.drive.isAdminOnly(e.tx, e.now) {
		if at, err := parseDrive(string(to.drive.path) + "/" + to.names[0]); err == nil && to.drive.isFree(e.tx, at) {
			if err := createAdminOnlyDrive(e.tx, &to.drive, at); err != nil {
				return err
			}
			if to, err = e.locate(text, command.Write); err != nil {
				return err
			}
		}
	}
	return e.salvageInside(&to, lost)
}

// salvageInside puts a lost version at a path if its drive is admin-only. Otherwise it uses the same relative path
// in a nested admin-only drive.
func (e *edit) salvageInside(p *resolvedPath, lost lostVersion) error {
	to := *p
	if !p.drive.isAdminOnly(e.tx, e.now) {
		at, err := salvageDriveIn(e.tx, &p.drive)
		if err != nil {
			return err
		}
		if to, err = e.locate(string(at)+"/"+strings.Join(p.names, "/"), command.Write); err != nil {
			return err
		}
	}
	var err error
	v := lost.version
	if chain, taken := to.findFile(e.tx); taken {
		v.file = chain.last().id
		err = e.addSalvaged(&to.drive, chain, v, true)
	} else {
		v.file = e.tx.NewID()
		err = e.createSalvaged(&to, v)
	}
	for _, stale := range slices.Collect(staleObjectsOf(e.tx, lost.file)) {
		if stale.version == v.id {
			stale.file = v.file
			recordStaleObject(e.tx, stale)
		}
	}
	return err
}

// salvageDriveIn finds or creates a nested drive that only the administrators of outer can read.
func salvageDriveIn(tx *command.Tx, outer *drive) (path.Path, error) {
	for n := 1; n <= maxSalvageDrives; n++ {
		name := salvageName
		if n > 1 {
			name += "-" + strconv.Itoa(n)
		}
		at, err := parseDrive(string(outer.path) + "/" + name)
		if err != nil {
			return "", err
		}
		if inner, ok := drivesByPath.Find(tx, at); ok && inner.isAdminOnly(tx, tx.Time) {
			return at, nil
		}
		if outer.isFree(tx, at) {
			return at, createAdminOnlyDrive(tx, outer, at)
		}
	}
	return "", fault.Exhausted.New("cannot create a drive for salvaged files in %s: all candidate names are taken", outer.path)
}

// isFree reports whether no node, file or folder uses a path directly below the drive.
func (d *drive) isFree(r kv.Reader, at path.Path) bool {
	return tree.Find(r, at) == nil &&
		items.Ref(r, itemKey{d.root, at.Base()}) == nil &&
		items.Ref(r, itemKey{d.root, at.Base() + "/"}) == nil
}

// requiredRoles returns the role sets of all clauses for an operation on a path. A caller needs one role from each
// set. With evenIfGranted, it skips default clauses, which a grant overrides.
func requiredRoles(r kv.Reader, now int64, o command.Operation, p path.Path, evenIfGranted bool) (sets [][]path.Path) {
	for at := range p.Ancestors() {
		for _, c := range tree.Clauses(r, at) {
			applies := c.Operation == o && c.InForce(now) && (!c.Local || at == p)
			if applies && !(evenIfGranted && c.Default) {
				sets = append(sets, c.Sets...)
			}
		}
	}
	return sets
}

// namedSubject identifies the subject of a grant or a denial.
type namedSubject struct {
	kind   string
	nodeID uint64
}

// namedByPermissions returns the subjects of the grants and denials of an operation that apply to a path.
func namedByPermissions(r kv.Reader, now int64, o command.Operation, p path.Path) (subjects []namedSubject) {
	for _, t := range grants.Tables {
		for rule := range t.Above(r, p) {
			if rule.Has(now, o) {
				subjects = append(subjects, namedSubject{t.Kind, rule.Subject.NodeID})
			}
		}
	}
	return subjects
}

// adminRoles is requiredRoles for Admin. Without any clause it returns cloudadmin, so it never admits everyone.
func adminRoles(r kv.Reader, now int64, p path.Path) [][]path.Path {
	if sets := requiredRoles(r, now, command.Admin, p, false); len(sets) > 0 {
		return sets
	}
	return [][]path.Path{{tree.Roles + "/cloudadmin"}}
}

// isAdminOnly reports whether a drive is suitable for salvaged files: only the administrators of the enclosing
// drive can read it, it has no shares, and its versions never expire.
func (d *drive) isAdminOnly(r kv.Reader, now int64) bool {
	if _, nested := drivesByPath.Find(r, d.path.Parent()); !nested || d.shares > 0 || d.versionDays != 0 {
		return false
	}
	required := requiredRoles(r, now, command.Read, d.path, true)
	for _, admins := range adminRoles(r, now, d.path.Parent()) {
		if !slices.ContainsFunc(required, func(set []path.Path) bool { return slices.Equal(set, admins) }) {
			return false
		}
	}
	return true
}

// createAdminOnlyDrive creates a nested drive for salvaged files. It keeps all versions until someone reviews them.
func createAdminOnlyDrive(tx *command.Tx, outer *drive, at path.Path) error {
	for _, set := range adminRoles(tx, tx.Time, outer.path) {
		for _, o := range []command.Operation{command.View, command.Read, command.Write} {
			if _, err := tree.PutClause(tx, at, tree.Clause{Operation: o, Sets: [][]path.Path{set}}, tree.AnyVersion); err != nil {
				return err
			}
		}
	}
	settings := &pb.DriveSettings{Versions: new(uint32(maxVersions)), VersionDays: new(uint32(0))}
	_, err := create(tx, &pb.CreateDriveRequest{Path: string(at), Settings: settings})
	return err
}

// CheckFolderName checks a destination for salvaged files: the caller must have Write on its drive, without a share.
func (a *Access) CheckFolderName(text string) error {
	p, err := a.locate(text, command.Write)
	if err == nil && p.viaShare != nil {
		return errNotThroughShare("salvaging a file")
	}
	return err
}

// IsForAdmins reports whether a file is in a drive for salvaged files. It checks no permissions.
func IsForAdmins(v *command.ReadView, file string) bool {
	everything := Access{r: v, now: v.Time, caller: &command.Caller{Principal: command.System}}
	p, err := everything.locate(file)
	return err == nil && p.drive.isAdminOnly(v, v.Time)
}
