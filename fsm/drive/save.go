package drive

import (
	"slices"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	pb "acquired/proto/acquired/v1"
)

// Many editors save by taking the old file from its name and putting a new one, the draft, there. The steps
// of a mount run like any others. Once the old file is in the trash or has the name of a backup, and a draft
// has its name, the two are joined. A file that was only renamed is left alone, with its links.

// MountFormat is the first format that recognizes saves, and in which a lock can be broken.
const MountFormat = 5

const (
	// maxDraftVersions allows for clients that create a file empty, and flush it several times.
	maxDraftVersions = 8
	// maxDraftCopies is how many versions with a draft's content are examined, oldest first.
	maxDraftCopies = 8
	// maxSaveFolder is how many entries of a removed folder are searched for old files.
	maxSaveFolder = 8
)

var backupSuffixes = []string{"~", ".bak", ".wbk", ".xlk"}

func isBackupName(name string) bool {
	return slices.ContainsFunc(backupSuffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// mountedStep runs a step that may be part of a save.
func (e *edit) mountedStep(step *pb.FileStep) (command.ID, error) {
	switch s := step.Step.(type) {
	case *pb.FileStep_Put:
		return e.mountedPut(s.Put)
	case *pb.FileStep_Move:
		return e.mountedTransfer(step, s.Move)
	case *pb.FileStep_Copy:
		return e.mountedTransfer(step, s.Copy)
	case *pb.FileStep_Remove:
		return e.mountedRemove(s.Remove)
	}
	return e.plainStep(step)
}

// itemAt returns what is at a path, if the caller may read it.
func (e *edit) itemAt(text string) (it item, ok bool) {
	p, err := e.locate(text, command.Read)
	if err != nil {
		return it, false
	}
	c, err := p.find(e.tx)
	if err != nil {
		return it, false
	}
	return *c.last(), true
}

func (e *edit) mountedPut(req *pb.PutFile) (command.ID, error) {
	u, to, notOpen := e.ownUpload(req.Upload, req.Path)
	id, err := e.put(req)
	if err != nil || notOpen != nil || u.Size == 0 { // an empty file only holds the name until the content comes
		return id, err
	}
	file, ok := e.itemAt(to.text)
	if !ok {
		return id, nil
	}
	v, ok := vacanciesByName.Find(e.tx, file.key())
	began := u.expires - uploadLifetime
	if !ok || !e.is(v.by) || began > v.until {
		return id, nil
	}
	v.until += e.now - max(began, v.at)
	vacancies.Put(e.tx.Tx, v)
	return id, e.fill(&v)
}

// mountedTransfer runs a move or a copy.
func (e *edit) mountedTransfer(step *pb.FileStep, req *pb.MoveFile) (command.ID, error) {
	source, _ := e.itemAt(req.From)
	id, err := e.plainStep(step)
	if err != nil || source.folder {
		return id, err
	}
	target, _ := e.itemAt(req.To)
	isBackup := isBackupName(target.name)
	if v, ok := vacanciesByName.Find(e.tx, target.key()); ok && v.file == target.id { // the editor has undone its rename
		v.end(e.tx)
		return id, nil
	}
	if step.GetMove() != nil && (target.id == source.id || isBackup) {
		endVacanciesOf(e.tx, source.id)
		e.vacate(source.key(), chainOf(e.tx, mustItem(e.tx, source.id)))
	}
	v, ok := vacanciesByName.Find(e.tx, target.key())
	switch {
	case !ok:
		return id, nil
	case isBackup || !e.isDraftVersion(&source.current, &v):
		v.end(e.tx)
		return id, nil
	}
	return id, e.fill(&v)
}

// mountedRemove returns no entry of the trash if removing a file has finished a save.
func (e *edit) mountedRemove(text string) (command.ID, error) {
	removed, _ := e.itemAt(text)
	entry, err := e.remove(text)
	if err != nil {
		return none, err
	}
	if removed.folder { // macOS saves through a temporary folder
		for _, child := range first(children(e.tx, removed.id, ""), maxSaveFolder) {
			if _, err := e.finishSave(child.id, entry); err != nil {
				return none, err
			}
		}
		return entry, nil
	}
	if finished, err := e.finishSave(removed.id, entry); finished || err != nil {
		return none, err
	}
	// A name that a file had only on its way to the trash is temporary. The next file there must not get its links.
	justRenamed := len(vacanciesOf(e.tx, removed.id)) > 0
	if !justRenamed || !isShared(e.tx, removed.id) {
		e.vacate(removed.key(), chainOf(e.tx, mustItem(e.tx, removed.id)))
	}
	return entry, nil
}

// fill is called when a file has arrived at a vacated name.
func (e *edit) fill(v *vacancy) error {
	old, ok := e.oldFile(v)
	if !ok || v.saved {
		return nil
	}
	draft, ok := e.findDraft(v, old)
	if !ok || !old.inTrash() && !isBackupName(old.last().name) {
		return nil
	}
	// In a drive without older versions, only the trash can undo a removal.
	if d, _ := old.driveOf(e.tx); old.inTrash() && d.versions > 0 {
		return e.join(old.detach(e.tx), draft)
	}
	if err := e.chargeLink(old.last().current.size); err != nil { // these bytes will count twice
		return err
	}
	file, backup := e.swapForCopy(old)
	saved := e.vacate(v.name, backup)
	saved.saved = true
	vacancies.Put(e.tx.Tx, saved)
	return e.join(file, draft)
}

// finishSave is called when a file has gone to the trash. It reports whether that was the last step of a save.
func (e *edit) finishSave(file, entry command.ID) (finished bool, err error) {
	for _, v := range vacanciesOf(e.tx, file) {
		v.entry = entry
		old, ok := e.oldFile(&v)
		if !ok {
			v.end(e.tx)
			continue
		}
		if v.saved {
			v.end(e.tx)
			discard(e.tx, old.detach(e.tx), purgeRoot)
			return true, nil
		}
		if draft, ok := e.findDraft(&v, old); ok {
			return true, e.join(old.detach(e.tx), draft)
		}
		vacancies.Put(e.tx.Tx, v)
	}
	return false, nil
}

// findDraft returns the file at the vacated name, unless it has a history or shares of its own.
func (e *edit) findDraft(v *vacancy, old chain) (draft item, ok bool) {
	draft, ok = items.Get(e.tx, v.name)
	if !ok || draft.id == v.file || draft.tally.rows > maxDraftVersions || isShared(e.tx, draft.id) {
		return draft, false
	}
	if c := chainOf(e.tx, draft); c.inTrash() || c[0].drive != old[0].drive {
		return draft, false
	}
	for o := range oldersOf(e.tx, draft.id, none) {
		if earlier := mustVersion(e.tx, o.version); earlier.size > 0 && !e.isDraftVersion(&earlier, v) {
			return draft, false
		}
	}
	return draft, e.isDraftVersion(&draft.current, v)
}

// isDraftVersion reports whether the caller has just written this content, or it is the old file's own, as
// when an editor puts its backup back. A copy is as old as its original.
func (e *edit) isDraftVersion(content *version, v *vacancy) bool {
	copies := first(versionsByObject.Scan(e.tx, kv.Uint64Key(content.object), nil, false), maxDraftCopies)
	isOwn := func(c version) bool { return c.file == v.file }
	isUnrelated := func(c version) bool { return !e.is(c.by) || c.created < v.at-saveWindow }
	return slices.ContainsFunc(copies, isOwn) || !slices.ContainsFunc(append(copies, *content), isUnrelated)
}

// swapForCopy detaches a file, and leaves a copy of its current version in its place.
func (e *edit) swapForCopy(c chain) (file item, copied chain) {
	gone := c.last().removal
	file = c.detach(e.tx)
	v := file.current
	v.id, v.file = e.tx.NewID(), e.tx.NewID()
	versions.Insert(e.tx.Tx, v)
	reschedule(e.tx, trashDue, v.file, 0, gone.due)
	it := fileWith(v)
	it.removal = gone
	return file, c[:len(c)-1].attach(e.tx, it, file.name)
}

// join puts a detached file in the place of a draft, and gives it the draft's versions. They keep their
// ids, which clients hold as ETags.
func (e *edit) join(file, draft item) error {
	endVacanciesOf(e.tx, file.id)
	endVacanciesOf(e.tx, draft.id)
	c := chainOf(e.tx, draft)
	c.detach(e.tx)
	c = c[:len(c)-1].attach(e.tx, file, draft.name)
	d, _ := c.driveOf(e.tx)
	e.touch(&d)

	var contents []version
	for _, o := range slices.Collect(oldersOf(e.tx, draft.id, none)) {
		if v := mustVersion(e.tx, o.version); v.size > 0 {
			o.unlist(e.tx)
			contents = append(contents, v)
		} else {
			deleteOlder(e.tx, o, false)
		}
	}
	for _, r := range slices.Collect(remnantsOf(e.tx, draft.id)) {
		remnants.Delete(e.tx.Tx, r.key())
		r.file = file.id
		keepRemnant(e.tx, r)
	}
	for _, v := range append(contents, draft.current) {
		versions.Delete(e.tx.Tx, v.id)
		if err := addVersion(e.tx, &d, c, v); err != nil {
			return err
		}
	}
	return nil
}
