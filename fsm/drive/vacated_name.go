package drive

import (
	"slices"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

const (
	// saveWindow is how long an editor may take for a save, excluding the time spent uploading.
	saveWindow = 30 * calendar.Second
	// vacatedNameLifetime is how long the record is kept. It allows for an upload that began within saveWindow.
	vacatedNameLifetime = 3600 * calendar.Second
)

// vacatedName records that a file was renamed or removed on a mounted drive, which may be the start of a save (see
// save.go). A file has at most two records: one from its last rename, and one from its removal.
type vacatedName struct {
	id   command.ID
	name itemKey
	// file is the old file. The record no longer applies once that file's version or path differs from these.
	file, version command.ID
	path          string
	by            tree.Ref
	at, until     int64
	// entry is the trash entry that contains the old file, if the mount has removed it.
	entry command.ID
	// saved is set once the old file is back under its name. file is then the copy that remains as a backup.
	saved bool
}

func (v *vacatedName) fields(f kv.Fields) kv.Fields {
	f = f.With(v.id.Fields, v.name.parent.Fields, v.file.Fields, v.version.Fields).Text(&v.name.name, &v.path)
	return f.With(v.by.Fields, v.entry.Fields).Int(&v.at, &v.until).Bool(&v.saved)
}

var (
	vacatedNames       = kv.NewTable(&Schema, "drive/vacancy", (*vacatedName).fields, func(vacated vacatedName) command.ID { return vacated.id }, 0)
	vacatedNamesByName = kv.NewUnique(&Schema, vacatedNames, "drive/vacancy_by_name", func(vacated vacatedName) itemKey { return vacated.name })
	vacatedNamesByFile = kv.NewIndex(&Schema, vacatedNames, "drive/vacancy_by_file", func(vacated vacatedName, add func(command.ID)) { add(vacated.file) })
)

// recordVacatedName records that the last item of a chain has been moved away from a name.
func (e *edit) recordVacatedName(name itemKey, old ancestorChain) vacatedName {
	deleteVacatedName(e.tx, name)
	vacated := vacatedName{
		id: e.tx.NewID(), name: name, file: old.last().id, version: old.last().current.id, path: old.relativePath(),
		by: e.author(), at: e.now, until: e.now + saveWindow, entry: old.trashEntry(),
	}
	vacatedNames.Insert(e.tx.Tx, vacated)
	reschedule(e.tx, vacatedNameTimer, vacated.id, 0, vacated.at+vacatedNameLifetime)
	return vacated
}

// trashEntry returns the id of the trash entry that contains the last item, or none.
func (c ancestorChain) trashEntry() command.ID {
	if len(c) < 2 {
		return none
	}
	return c[1].removal.id
}

func (v *vacatedName) delete(tx *command.Tx) {
	reschedule(tx, vacatedNameTimer, v.id, v.at+vacatedNameLifetime, 0)
	vacatedNames.Delete(tx.Tx, v.id)
}

func deleteVacatedName(tx *command.Tx, name itemKey) {
	if vacated, ok := vacatedNamesByName.Find(tx, name); ok {
		vacated.delete(tx)
	}
}

func vacatedNamesOf(r kv.Reader, file command.ID) []vacatedName {
	return slices.Collect(vacatedNamesByFile.Scan(r, file, nil, false))
}

func deleteVacatedNamesOf(tx *command.Tx, file command.ID) {
	for _, vacated := range vacatedNamesOf(tx, file) {
		vacated.delete(tx)
	}
}

// findOldFile returns the file that vacated the name, if the caller may still be saving it.
func (e *edit) findOldFile(vacated *vacatedName) (old ancestorChain, ok bool) {
	file, ok := itemsByID.Find(e.tx, vacated.file)
	if !ok || !e.isCaller(vacated.by) || e.now > vacated.until || file.current.id != vacated.version {
		return nil, false
	}
	old = loadChain(e.tx, file)
	if _, ok := old.driveOf(e.tx); !ok || old.relativePath() != vacated.path || old.trashEntry() != vacated.entry {
		return nil, false
	}
	for s := range sharesByTarget.Scan(e.tx, file.id, nil, false) {
		if s.id.Index >= vacated.id.Index { // it was shared under its new name
			return nil, false
		}
	}
	return old, true
}
