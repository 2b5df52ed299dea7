package drive

import (
	"iter"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// audience says who may get a lost version, so that nobody reads it who could not before the restore. The
// numbers are stored.
type audience uint8

const (
	// forNobody: even the administrators of the restored drive include somebody new.
	forNobody audience = iota
	forAdmins
	forReaders
)

// lostVersion is what a cluster knew about an object that is newer than the backup that it restored. Salvage
// uses it up. A rebuilt cluster has none, and knows only the labels of the objects.
type lostVersion struct {
	// created is when the version last became current, if it was.
	version
	drive command.ID
	// path starts at /drive.
	path     string
	audience audience
	// shares are those that already gave its recipients the file.
	shares []command.ID
	// superseded is set if the file's current version is one that the backup has.
	superseded bool
	// restored is the log index of the restore.
	restored uint64
}

const (
	// maxLostVersions bounds the work of a restore. The older ones are salvaged by their labels.
	maxLostVersions = 250_000
	maxLostShares   = 16
)

func (l *lostVersion) fields(f kv.Fields) kv.Fields {
	f = f.With(l.drive.Fields).Text(&l.path).Uint8((*uint8)(&l.audience)).Bool(&l.superseded).Uint(&l.restored)
	return kv.List(f, &l.shares, maxLostShares, (*command.ID).Fields).With(l.version.fields)
}

var (
	lostVersions = kv.NewTable(&Schema, "drive/lost", (*lostVersion).fields, func(l lostVersion) kv.Uint64Key { return kv.Uint64Key(l.object) }, 0)
	lostByFile   = kv.NewIndex(&Schema, lostVersions, "drive/lost_by_file", func(l lostVersion, add func(command.ID)) { add(l.file) })
)

// FindLost returns the version that an object had before a restore, and its path then.
func FindLost(r kv.Reader, object uint64) (version command.ID, path string, ok bool) {
	l, ok := lostVersions.Get(r, kv.Uint64Key(object))
	return l.id, l.path, ok
}

// LostObjects returns the numbers and tiers of the objects that FindLost knows, starting at a number.
func LostObjects(r kv.Reader, from uint64) iter.Seq2[uint64, string] {
	return func(yield func(uint64, string) bool) {
		for l := range lostVersions.From(r, kv.Uint64Key(from)) {
			if !yield(l.object, l.tier) {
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

// rememberLostVersions records the versions that the restore takes away, while their objects stay in the stores.
func rememberLostVersions(tx *command.Tx, r *command.Restore) {
	// What an earlier restore found about readers does not hold for this backup.
	earlier := first(lostVersions.All(r.Backup), maxLostVersions)
	if r.KnewAll() {
		earlier = append(earlier, first(lostVersions.All(r.Cluster), maxLostVersions)...)
	}
	for _, l := range earlier {
		if o, known := FindObject(tx, l.object); !known || o.neverFinished() {
			l.audience = min(l.audience, forAdmins)
			lostVersions.Put(tx.Tx, l)
		}
	}
	if !r.KnewAll() {
		return
	}
	c := &comparison{tx: tx, Restore: r, audiences: make(map[command.ID]audience)}
	c.withholdDrives()
	for _, l := range earlier {
		c.remember(l.object)
	}
	for u := range uploads.All(r.Backup) {
		c.remember(u.Object)
	}
	lastSaved := globalsOf(r.Backup).lastObject
	for _, o := range first(objects.Backward(r.Cluster), maxLostVersions) {
		if o.Number <= lastSaved {
			break
		}
		c.remember(o.Number)
	}
}

// withheldDrives are the paths of drives to which a restore has returned an administrator. Their objects go
// to no drive for administrators, even those that have no lostVersion.
var withheldDrives = kv.NewTable(&Schema, "drive/withheld", func(p *path.Path, f kv.Fields) kv.Fields { return f.Path(p) }, func(p path.Path) path.Path { return p }, 0)

func (c *comparison) withholdDrives() {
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

// audienceOfLabel returns who may get an object of which only the path is known.
func audienceOfLabel(r kv.Reader, label string) audience {
	for end, c := range label {
		if c == '/' && end > 0 && withheldDrives.Ref(r, path.Path(label[:end])) != nil {
			return forNobody
		}
	}
	return forAdmins
}

// comparison compares a backup with the cluster that restores it.
type comparison struct {
	tx *command.Tx
	*command.Restore
	// audiences are by the id of a drive in the cluster.
	audiences map[command.ID]audience
	// principals is loaded on first use, and changed has those of them whose roles differ.
	principals, changed []principalPair
	loaded              bool
}

// principalPair has the paths of a principal in the backup and in the cluster.
type principalPair struct {
	saved, current path.Path
}

func (c *comparison) remember(number uint64) {
	if saved, known := FindObject(c.tx, number); known && !saved.neverFinished() {
		return
	}
	o, known := FindObject(c.Cluster, number)
	if known && o.State == Condemned {
		c.keepCondemned(o)
		return
	}
	// Of the files that share it, one that the backup has is recorded, or else the one that most people can get back.
	var best lostVersion
	for _, v := range first(versionsByObject.Scan(c.Cluster, kv.Uint64Key(number), nil, false), walkBatch) {
		l, ok := c.describe(v.id)
		better := l.audience > best.audience && versions.Ref(c.Backup, best.id) == nil
		if ok && (best.id == none || l.file == best.file || better) {
			best = l
		}
	}
	if best.id != none {
		lostVersions.Put(c.tx.Tx, best)
	}
}

// keepCondemned keeps an object from being salvaged if it was destroyed, or is the duplicate that a move left.
// Deleted files can be salvaged, because a restore is how deleting them is undone.
func (c *comparison) keepCondemned(o Object) {
	if o.DeleteAt <= c.tx.Time {
		adoptGarbage(c.tx, o, 0)
		return
	}
	for _, r := range first(remnantsByObject.Scan(c.Cluster, kv.Uint64Key(o.Number), nil, false), 1) {
		if _, _, _, ok := findVersion(c.Cluster, r.version); ok && r.moved && !o.neverFinished() && adoptGarbage(c.tx, o, o.DeleteAt-c.tx.Time) {
			keepRemnant(c.tx, r)
		}
	}
}

func (c *comparison) describe(id command.ID) (l lostVersion, ok bool) {
	v, file, d, ok := findVersion(c.Cluster, id)
	if !ok {
		return l, false
	}
	l = lostVersion{version: v, drive: d.root, path: d.pathOf(file), audience: c.audienceOf(&d), restored: c.tx.Index}
	if current := file.last().current.id; current != id {
		l.superseded = versions.Ref(c.Backup, current) != nil
	} else if previous, ok := newestOlder(c.Cluster, v.file); ok {
		l.created = max(l.created, previous.replaced, mustVersion(c.Cluster, previous.version).created+1)
	}
	if file.inTrash() {
		l.audience = min(l.audience, forAdmins)
	} else if d.shares > 0 {
		l.shares = c.sharesOf(file)
	}
	return l, true
}

// sharesOf returns the active shares of a file whose recipients a restore cannot change.
func (c *comparison) sharesOf(file chain) (ids []command.ID) {
	isGroup := func(ref tree.Ref) bool { return !identity.IsPrincipal(ref.Find(c.Cluster)) }
	for s := range readingShares(c.Cluster, file) {
		_, d, inactive := s.resolve(c.Cluster, c.tx.Time)
		if inactive == "" && s.allows(c.Cluster, c.tx.Time, &d, command.Read) && !slices.ContainsFunc(s.with, isGroup) && len(ids) < maxLostShares {
			ids = append(ids, s.id)
		}
	}
	return ids
}

// audienceOf compares who may read a drive of the cluster with who may read its place in the backup.
func (c *comparison) audienceOf(current *drive) audience {
	a, ok := c.audiences[current.root]
	if !ok {
		a = c.compareAccess(current)
		c.audiences[current.root] = a
	}
	return a
}

func (c *comparison) compareAccess(current *drive) audience {
	var saved drive
	for at := range current.path.Ancestors() {
		if d, ok := drivesByPath.Find(c.Backup, at); ok {
			saved = d
		}
	}
	if saved.root == none { // somebody has to create it first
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
	c.loadPrincipals()
	candidates := c.principals
	if sameReadRules || sameAdminRules {
		candidates = c.changed
	}
	for _, p := range candidates {
		if !isGranted(c.Backup, now, p.saved, command.Read, saved.path) || isGranted(c.Cluster, now, p.current, command.Read, current.path) {
			continue
		}
		if isGranted(c.Backup, now, p.saved, command.Admin, saved.path) && !isGranted(c.Cluster, now, p.current, command.Admin, current.path) {
			return forNobody
		}
		result = forAdmins
	}
	return result
}

// isGranted ignores whether the principal is disabled, because a restore does not change that.
func isGranted(r kv.Reader, now int64, principal path.Path, o command.Operation, p path.Path) bool {
	allowed, _ := acl.CheckAt(r, now, tree.Find(r, principal), o, p)
	return allowed
}

// loadPrincipals leaves out removed principals, which come back disabled.
func (c *comparison) loadPrincipals() {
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
