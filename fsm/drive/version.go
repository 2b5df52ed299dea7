package drive

import (
	"crypto/sha256"
	"iter"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// version is one revision of a file. Its content never changes, but it can move to another object or tier.
type version struct {
	id, file          command.ID
	object            uint64
	tier              string
	size              uint64
	sha256            [sha256.Size]byte
	by                tree.Ref
	created, modified int64
	mode              fileMode
	origin            jobOrigin
}

func (v *version) fields(f kv.Fields) kv.Fields {
	return v.optionalFields(v.contentFields(f), true)
}

func (v *version) hasOptionalFields() bool { return v.mode != modeUnset || v.origin.job != none }

// optionalFields encodes the fields that later formats added. Empty ones are left out only if they are the last
// of their record.
func (v *version) optionalFields(f kv.Fields, areLast bool) kv.Fields {
	if f.End(areLast && !v.hasOptionalFields()) {
		return f
	}
	f = f.With(v.mode.fields)
	if f.End(areLast && v.origin.job == none) {
		return f
	}
	return f.With(v.origin.fields)
}

// contentFields encodes the original fields of a version. In an item, they come before the removal fields.
func (v *version) contentFields(f kv.Fields) kv.Fields {
	f = f.With(v.id.Fields, v.file.Fields).Uint(&v.object).Text(&v.tier).Uint(&v.size).Array(v.sha256[:])
	return f.With(v.by.Fields).Int(&v.created, &v.modified)
}

// olderVersion is an entry in a file's list of non-current versions. It records when the version was replaced, and
// when it expires (due).
type olderVersion struct {
	key           olderVersionKey
	version       command.ID
	replaced, due int64
	// replacedIn is the id of the drive that had the file at that time. It is none before placeFormat.
	replacedIn command.ID
}

// olderVersionKey sorts the versions of a file in the order in which they were replaced.
type olderVersionKey struct{ file, sequence command.ID }

// AppendKey implements kv.Key.
func (k olderVersionKey) AppendKey(b []byte) []byte { return k.sequence.AppendKey(k.file.AppendKey(b)) }

func (o *olderVersion) fields(f kv.Fields) kv.Fields {
	f = f.With(o.key.file.Fields, o.key.sequence.Fields, o.version.Fields).Int(&o.replaced, &o.due)
	if f.End(o.replacedIn == none) {
		return f
	}
	return f.With(o.replacedIn.Fields)
}

var (
	versions         = kv.NewTable(&Schema, "drive/version", (*version).fields, func(v version) command.ID { return v.id }, 0)
	versionsByObject = kv.NewIndex(&Schema, versions, "drive/version_by_object", func(v version, add func(kv.Uint64Key)) { add(kv.Uint64Key(v.object)) })

	olderVersions     = kv.NewTable(&Schema, "drive/older", (*olderVersion).fields, func(older olderVersion) olderVersionKey { return older.key }, 0)
	olderVersionsByID = kv.NewUnique(&Schema, olderVersions, "drive/older_by_version", func(older olderVersion) command.ID { return older.version })
)

// olderVersionsOf returns a file's older versions in the order of their replacement, starting at a sequence number.
func olderVersionsOf(r kv.Reader, file, from command.ID) iter.Seq[olderVersion] {
	return olderVersions.Between(r, olderVersionKey{file, from}, olderVersionKey{file, command.ID{Index: ^uint64(0)}})
}

func mustVersion(r kv.Reader, id command.ID) version {
	v, ok := versions.Get(r, id)
	if !ok {
		panic("drive: no version " + id.String())
	}
	return v
}

// findVersion returns a version with its file's chain and drive. ok is false if it is missing or being purged.
func findVersion(r kv.Reader, id command.ID) (v version, chain ancestorChain, d drive, ok bool) {
	if v, ok = versions.Get(r, id); ok {
		chain = loadChain(r, mustItem(r, v.file))
		d, ok = chain.driveOf(r)
	}
	return v, chain, d, ok
}

// createFile puts a file with one version into the last folder of the chain.
func createFile(tx *command.Tx, folder ancestorChain, name string, v version) {
	v.file = tx.NewID()
	versions.Insert(tx.Tx, v)
	folder.markWritten(tx)
	folder.attach(tx, newFileItem(v), name)
}

// newFileItem returns the item for a file whose only version is v.
func newFileItem(v version) item {
	return item{id: v.file, current: v, tally: storageTally(v.tier, v.size).plus(tally{files: 1, bytes: v.size})}
}

// addVersion makes v the new current version of the chain's file. It then deletes the oldest versions beyond the
// drive's limit, except for shared ones.
func addVersion(tx *command.Tx, d *drive, chain ancestorChain, v version) error {
	v.file = chain.last().id
	v.mode = v.mode.inheritFrom(chain.last().current.mode)
	versions.Insert(tx.Tx, v)
	chain.addToTallies(tx, storageTally(v.tier, v.size))
	makeCurrent(tx, d, chain, v)
	excess := func(limit uint32) int { return int(chain.last().tally.rows) - 1 - int(limit) }
	var toDelete []olderVersion
	for older := range olderVersionsOf(tx, v.file, none) {
		if len(toDelete) >= excess(d.versions) {
			break
		}
		if !isShared(tx, older.version) {
			toDelete = append(toDelete, older)
		}
	}
	for _, older := range toDelete {
		chain.addToTallies(tx, deleteOlderVersion(tx, older, false).negated())
	}
	if excess(maxVersions) > 0 {
		return fault.Exhausted.New("cannot add a version: the file has reached the limit of %d older versions, and all of them are shared", maxVersions)
	}
	return nil
}

// makeCurrent makes v the current version of its file, and lists the previous one as an older version.
func makeCurrent(tx *command.Tx, d *drive, chain ancestorChain, v version) {
	file := chain.last()
	previous := file.current
	listAsOlder(tx, d, file.id, previous.id)
	file.current = v
	chain.markWritten(tx)
	chain.addToTallies(tx, tally{bytes: v.size - previous.size})
}

// listAsOlder adds a version to the older versions of a file in d, as if it had just been replaced.
func listAsOlder(tx *command.Tx, d *drive, file, version command.ID) {
	older := olderVersion{key: olderVersionKey{file, tx.NewID()}, version: version, replaced: tx.Time}
	if tx.Format >= placeFormat {
		older.replacedIn = d.root
	}
	older.due = reschedule(tx, versionTimer, version, 0, d.versionExpiry(tx.Time))
	olderVersions.Insert(tx.Tx, older)
}

// unlist removes the entry and its timer. It does not delete the version.
func (o *olderVersion) unlist(tx *command.Tx) {
	reschedule(tx, versionTimer, o.version, o.due, 0)
	olderVersions.Delete(tx.Tx, o.key)
}

// deleteOlderVersion deletes an older version, and returns the tally that the caller must subtract from its file.
func deleteOlderVersion(tx *command.Tx, older olderVersion, destroy bool) tally {
	older.unlist(tx)
	v := mustVersion(tx, older.version)
	deleteVersion(tx, v, destroy)
	if !destroy {
		recordStaleObject(tx, staleObject{file: v.file, version: v.id, object: v.object})
	}
	return storageTally(v.tier, v.size)
}

func deleteVersion(tx *command.Tx, v version, destroy bool) {
	versions.Delete(tx.Tx, v.id)
	if tx.Format >= 4 {
		movedCopies.Delete(tx.Tx, v.id)
	}
	releaseObject(tx, v.object, destroy)
}

// expireVersion deletes an expired older version. It postpones that if the version is shared, or the drive's
// retention period has been extended.
func expireVersion(e *edit, id command.ID) {
	older, _ := olderVersionsByID.Find(e.tx, id)
	_, chain, d, ok := findVersion(e.tx, id)
	next := d.versionExpiry(older.replaced)
	switch {
	case !ok: // the purge deletes it
		older.due = 0
	case next == 0 || next > e.now:
		older.due = reschedule(e.tx, versionTimer, id, 0, next)
	case isShared(e.tx, id):
		older.due = reschedule(e.tx, versionTimer, id, 0, e.now+calendar.Day)
	default:
		chain.addToTallies(e.tx, deleteOlderVersion(e.tx, older, false).negated())
		e.markChanged(&d)
		return
	}
	olderVersions.Put(e.tx.Tx, older)
}
