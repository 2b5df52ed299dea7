package drive

import (
	"iter"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
)

// audience limits who may receive a salvaged version, so that nobody can read it who could not before the restore.
// The values are stored, so they must not change.
type audience uint8

const (
	// forNobody means that even the restored drive's administrators include someone who had no access.
	forNobody audience = iota
	forAdmins
	forReaders
)

// lostVersion records a version whose object is newer than a restored backup, so that it can be salvaged. Salvage
// deletes the record. A cluster that was rebuilt from scratch has no such records, and must rely on the labels that
// are stored with the objects.
type lostVersion struct {
	// For a current version, version.created is the time at which it last became current.
	version
	drive command.ID
	// path starts at /drive.
	path     string
	audience audience
	// shares lists the shares that already covered the file before the restore.
	shares []command.ID
	// superseded is set if the file's current version was another one, which the backup contains.
	superseded bool
	// restored is the log index of the restore.
	restored uint64
}

const (
	// maxLostVersions bounds the work of a restore. Older objects beyond it are salvaged by their labels.
	maxLostVersions = 250_000
	maxLostShares   = 16
)

func (l *lostVersion) fields(f kv.Fields) kv.Fields {
	f = f.With(l.drive.Fields).Text(&l.path).Uint8((*uint8)(&l.audience)).Bool(&l.superseded).Uint(&l.restored)
	return kv.List(f, &l.shares, maxLostShares, (*command.ID).Fields).With(l.version.fields)
}

var (
	lostVersions = kv.NewTable(&Schema, "drive/lost", (*lostVersion).fields, func(lost lostVersion) kv.Uint64Key { return kv.Uint64Key(lost.object) }, 0)
	lostByFile   = kv.NewIndex(&Schema, lostVersions, "drive/lost_by_file", func(lost lostVersion, add func(command.ID)) { add(lost.file) })
)

// FindLost returns the version and path that an object had before a restore.
func FindLost(r kv.Reader, object uint64) (version command.ID, path string, ok bool) {
	lost, ok := lostVersions.Get(r, kv.Uint64Key(object))
	return lost.id, lost.path, ok
}

// LostObjects returns the numbers and tiers of the objects that FindLost knows, starting at a number.
func LostObjects(r kv.Reader, from uint64) iter.Seq2[uint64, string] {
	return func(yield func(uint64, string) bool) {
		for lost := range lostVersions.From(r, kv.Uint64Key(from)) {
			if !yield(lost.object, lost.tier) {
				return
			}
		}
	}
}

// VersionSize returns the size of a version without checking permissions.
func VersionSize(r kv.Reader, id command.ID) (size uint64, ok bool) {
	v, _, _, ok := findVersion(r, id)
	return v.size, ok
}

// recordLostVersions records the versions that a restore drops from the state, but whose objects remain in the
// stores. Finding new ones requires that the backup is an earlier state of this cluster (KnewAll).
func recordLostVersions(tx *command.Tx, r *command.Restore) {
	// Carry over the records of earlier restores. Their audience was computed for another backup, so restrict it.
	earlier := firstN(lostVersions.All(r.Backup), maxLostVersions)
	if r.KnewAll() {
		earlier = append(earlier, firstN(lostVersions.All(r.Cluster), maxLostVersions)...)
	}
	for _, lost := range earlier {
		if o, known := FindObject(tx, lost.object); !known || o.neverFinished() {
			lost.audience = min(lost.audience, forAdmins)
			lostVersions.Put(tx.Tx, lost)
		}
	}
	if !r.KnewAll() {
		return
	}
	c := &restoreComparison{tx: tx, Restore: r, audiences: make(map[command.ID]audience)}
	c.withholdDrives()
	for _, lost := range earlier {
		c.recordIfLost(lost.object)
	}
	for upload := range uploads.All(r.Backup) {
		c.recordIfLost(upload.Object)
	}
	lastSaved := globalsOf(r.Backup).lastObject
	for _, o := range firstN(objects.Backward(r.Cluster), maxLostVersions) {
		if o.Number <= lastSaved {
			break
		}
		c.recordIfLost(o.Number)
	}
}

// withheldDrives lists the drives in which a restore gave access back to a former administrator. Their objects are
// not salvaged into an admin-only drive automatically, even if they have no lostVersion.
var withheldDrives = kv.NewTable(&Schema, "drive/withheld",
	func(p *path.Path, f kv.Fields) kv.Fields { return f.Path(p) }, func(p path.Path) path.Path { return p }, 0)

// withholdDrives carries over the cluster's withheld drives. If objects were created since the backup, it adds each
// drive whose audience is forNobody.
func (c *restoreComparison) withholdDrives() {
	for p := range withheldDrives.All(c.Cluster) {
		withheldDrives.Put(c.tx.Tx, p)
	}
	if globalsOf(c.Cluster).lastObject == globalsOf(c.Backup).lastObject {
		return
	}
	for d := range drives.All(c.Cluster) {
		if c.audienceOf(&d) == forNobody {
			withheldDrives.Put(c.tx.Tx, d.path)
		}
	}
}

// audienceOfLabel returns the audience of an object for which only the path in its label is known.
func audienceOfLabel(r kv.Reader, label string) audience {
	for end, c := range label {
		if c == '/' && end > 0 && withheldDrives.Ref(r, path.Path(label[:end])) != nil {
			return forNobody
		}
	}
	return forAdmins
}

// restoreComparison compares a backup with the state of the cluster that restores it.
type restoreComparison struct {
	tx *command.Tx
	*command.Restore
	// audiences caches audienceOf, by the drive's id in the cluster.
	audiences map[command.ID]audience
	// principals is loaded on first use. changed is the subset whose roles differ between the two states.
	principals, changed []principalPair
	loaded              bool
}

// principalPair has the paths of a principal in the backup and in the cluster.
type principalPair struct {
	saved, current path.Path
}

// recordIfLost stores a lostVersion for an object that the cluster uses, unless the restored state has the finished
// object.
func (c *restoreComparison) recordIfLost(number uint64) {
	if saved, known := FindObject(c.tx, number); known && !saved.neverFinished() {
		return
	}
	o, known := FindObject(c.Cluster, number)
	if known && o.State == Condemned {
		c.keepCondemned(o)
		return
	}
	// If several files share the object, prefer a version that the backup has, and otherwise the widest audience.
	var best lostVersion
	for _, v := range firstN(versionsByObject.Scan(c.Cluster, kv.Uint64Key(number), nil, false), walkBatch) {
		lost, ok := c.newLostVersion(v.id)
		better := lost.audience > best.audience && versions.Ref(c.Backup, best.id) == nil
		if ok && (best.id == none || lost.file == best.file || better) {
			best = lost
		}
	}
	if best.id != none {
		lostVersions.Put(c.tx.Tx, best)
	}
}

// keepCondemned carries a condemned object over as garbage if it must not be salvaged: it is already due, as after
// Destroy, or it is a duplicate left by a move between tiers. Other deleted files can be salvaged, because a
// restore is the way to undo their deletion.
func (c *restoreComparison) keepCondemned(o Object) {
	if o.DeleteAt <= c.tx.Time {
		adoptGarbage(c.tx, o, 0)
		return
	}
	for _, stale := range firstN(staleObjectsByNumber.Scan(c.Cluster, kv.Uint64Key(o.Number), nil, false), 1) {
		_, _, _, hasVersion := findVersion(c.Cluster, stale.version)
		isDuplicate := hasVersion && stale.moved && !o.neverFinished()
		if isDuplicate && adoptGarbage(c.tx, o, o.DeleteAt-c.tx.Time) {
			recordStaleObject(c.tx, stale)
		}
	}
}

// newLostVersion builds the record for one of the cluster's versions. ok is false if it is being purged.
func (c *restoreComparison) newLostVersion(id command.ID) (lost lostVersion, ok bool) {
	v, file, d, ok := findVersion(c.Cluster, id)
	if !ok {
		return lost, false
	}
	lost = lostVersion{version: v, drive: d.root, path: d.pathOf(file), audience: c.audienceOf(&d), restored: c.tx.Index}
	if current := file.last().current.id; current != id {
		lost.superseded = versions.Ref(c.Backup, current) != nil
	} else if previous, ok := newestOlderVersion(c.Cluster, v.file); ok {
		lost.created = max(lost.created, previous.replaced, mustVersion(c.Cluster, previous.version).created+1)
	}
	lost.audience = min(lost.audience, audienceOfOlderVersion(c.Cluster, &d, id))
	if file.inTrash() {
		lost.audience = min(lost.audience, forAdmins)
	} else if d.shares > 0 {
		lost.shares = c.sharesOf(file)
	}
	return lost, true
}

// audienceOfOlderVersion limits the audience of a version that was replaced in a drive other than d, which has its
// file. A salvaged version no longer has that drive's protection, so it goes at most to administrators of the same project.
func audienceOfOlderVersion(r kv.Reader, d *drive, id command.ID) audience {
	replacedIn := driveOfReplacement(r, id)
	if !d.isOtherThan(replacedIn) {
		return forReaders
	}
	if other, exists := drives.Get(r, replacedIn); exists && other.project != d.project {
		return forNobody
	}
	return forAdmins
}

// sharesOf returns a file's active read shares whose recipients a restore cannot change: links, and shares with
// individual principals.
func (c *restoreComparison) sharesOf(file ancestorChain) (ids []command.ID) {
	isGroup := func(ref tree.Ref) bool { return !identity.IsPrincipal(ref.Find(c.Cluster)) }
	for s := range readingShares(c.Cluster, file) {
		_, d, inactive := s.resolve(c.Cluster, c.tx.Time)
		isReadable := inactive == "" && s.allows(c.Cluster, c.tx.Time, &d, command.Read)
		if isReadable && !slices.ContainsFunc(s.with, isGroup) && len(ids) < maxLostShares {
			ids = append(ids, s.id)
		}
	}
	return ids
}

// audienceOf is compareAccess with a cache.
func (c *restoreComparison) audienceOf(current *drive) audience {
	a, ok := c.audiences[current.root]
	if !ok {
		a = c.compareAccess(current)
		c.audiences[current.root] = a
	}
	return a
}

// compareAccess returns the audience for a drive's lost versions. It compares who may read the drive in the cluster
// with who may read the innermost drive on its path in the backup.
func (c *restoreComparison) compareAccess(current *drive) audience {
	var saved drive
	for at := range current.path.Ancestors() {
		if d, ok := drivesByPath.Find(c.Backup, at); ok {
			saved = d
		}
	}
	if saved.root == none { // someone must create the drive first
		return forAdmins
	}
	now := c.tx.Time
	sameRules := func(o command.Operation) bool {
		sameClauses := func(evenIfGranted bool) bool {
			then := requiredRoles(c.Backup, now, o, saved.path, evenIfGranted)
			return slices.EqualFunc(then, requiredRoles(c.Cluster, now, o, current.path, evenIfGranted), slices.Equal)
		}
		return sameClauses(false) && sameClauses(true) &&
			slices.Equal(namedByPermissions(c.Backup, now, o, saved.path), namedByPermissions(c.Cluster, now, o, current.path))
	}
	sameReadRules := sameRules(command.View) && sameRules(command.Read)
	sameAdminRules := sameRules(command.View) && sameRules(command.Admin)
	result := forAdmins
	if saved.root == current.root && sameReadRules && saved.levels(c.Backup).Reaches(current.levels(c.Cluster)) {
		result = forReaders
	}

	// Look for principals who gain access through the restore. With unchanged rules, that requires changed roles.
	c.loadPrincipals()
	candidates := c.principals
	if sameReadRules || sameAdminRules {
		candidates = c.changed
	}
	for _, p := range candidates {
		gains := func(o command.Operation) bool {
			return isGranted(c.Backup, now, p.saved, o, saved.path) && !isGranted(c.Cluster, now, p.current, o, current.path)
		}
		if !gains(command.Read) {
			continue
		}
		if gains(command.Admin) {
			return forNobody
		}
		result = forAdmins
	}
	return result
}

// isGranted reports whether a principal has a permission. It ignores whether the principal is disabled, because a
// restore does not change that.
func isGranted(r kv.Reader, now int64, principal path.Path, o command.Operation, p path.Path) bool {
	allowed, _ := acl.CheckAt(r, now, tree.Find(r, principal), o, p)
	return allowed
}

// loadPrincipals fills principals and changed. It skips removed principals, which are restored as disabled.
func (c *restoreComparison) loadPrincipals() {
	if c.loaded {
		return
	}
	c.loaded = true
	for _, top := range []path.Path{tree.Users, tree.Workloads} {
		for saved := range tree.Descendants(c.Backup, top, "") {
			current := tree.Counterpart(c.Restore, saved)
			if current == nil || !identity.IsPrincipal(saved) {
				continue
			}
			pair := principalPair{saved.Path, current.Path}
			c.principals = append(c.principals, pair)
			if !slices.Equal(identity.HeldRoles(c.Backup, saved.Path, c.tx.Time), identity.HeldRoles(c.Cluster, current.Path, c.tx.Time)) {
				c.changed = append(c.changed, pair)
			}
		}
	}
}
