package drive

import (
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
)

const (
	// saveWindow is how long an editor may take for a save, apart from its uploads.
	saveWindow = 30 * calendar.Second
	// vacancyLifetime leaves time for an upload that began within saveWindow.
	vacancyLifetime = 3600 * calendar.Second
)

// vacancy is a name from which the user of a mount has renamed or removed a file, perhaps to save it.
// A file has at most two: one from its last rename, and one from its removal.
type vacancy struct {
	id   command.ID
	name itemKey
	// file is the old file. The vacancy is void once that has another version, or another path in its drive.
	file, version command.ID
	path          string
	by            tree.Ref
	at, until     int64
	// entry is the entry of the trash into which the mount has put the old file, if any.
	entry command.ID
	// saved is set when the old file has its name again. file is then the copy that stays as a backup.
	saved bool
}

func (v *vacancy) fields(f kv.Fields) kv.Fields {
	f = f.With(v.id.Fields, v.name.parent.Fields, v.file.Fields, v.version.Fields).Text(&v.name.name, &v.path)
	return f.With(v.by.Fields, v.entry.Fields).Int(&v.at, &v.until).Bool(&v.saved)
}

var (
	vacancies       = kv.NewTable(&Schema, "drive/vacancy", (*vacancy).fields, func(v vacancy) command.ID { return v.id }, 0)
	vacanciesByName = kv.NewUnique(&Schema, vacancies, "drive/vacancy_by_name", func(v vacancy) itemKey { return v.name })
	vacanciesByFile = kv.NewIndex(&Schema, vacancies, "drive/vacancy_by_file", func(v vacancy, add func(command.ID)) { add(v.file) })
)

// vacate records that the last item of a chain has left a name.
func (e *edit) vacate(name itemKey, old chain) vacancy {
	endVacancyAt(e.tx, name)
	v := vacancy{
		id: e.tx.NewID(), name: name, file: old.last().id, version: old.last().current.id, path: old.relative(),
		by: e.author(), at: e.now, until: e.now + saveWindow, entry: old.trashEntry(),
	}
	vacancies.Insert(e.tx.Tx, v)
	reschedule(e.tx, vacancyDue, v.id, 0, v.at+vacancyLifetime)
	return v
}

// trashEntry returns the entry of the trash that holds the last item, or none.
func (c chain) trashEntry() command.ID {
	if len(c) < 2 {
		return none
	}
	return c[1].removal.id
}

func (v *vacancy) end(tx *command.Tx) {
	reschedule(tx, vacancyDue, v.id, v.at+vacancyLifetime, 0)
	vacancies.Delete(tx.Tx, v.id)
}

func endVacancyAt(tx *command.Tx, name itemKey) {
	if v, ok := vacanciesByName.Find(tx, name); ok {
		v.end(tx)
	}
}

func vacanciesOf(r kv.Reader, file command.ID) []vacancy {
	return slices.Collect(vacanciesByFile.Scan(r, file, nil, false))
}

func endVacanciesOf(tx *command.Tx, file command.ID) {
	for _, v := range vacanciesOf(tx, file) {
		v.end(tx)
	}
}

// oldFile returns the file that left the name, if the caller may still be saving it.
func (e *edit) oldFile(v *vacancy) (old chain, ok bool) {
	file, ok := itemsByID.Find(e.tx, v.file)
	if !ok || !e.is(v.by) || e.now > v.until || file.current.id != v.version {
		return nil, false
	}
	old = chainOf(e.tx, file)
	if _, ok := old.driveOf(e.tx); !ok || old.relative() != v.path || old.trashEntry() != v.entry {
		return nil, false
	}
	for s := range sharesByTarget.Scan(e.tx, file.id, nil, false) {
		if s.id.Index >= v.id.Index { // it was shared under its new name
			return nil, false
		}
	}
	return old, true
}
