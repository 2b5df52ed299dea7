package drive

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// Many editors save a file by renaming or removing it, and then putting a new file, the draft, under its name. That
// would leave the file's versions and shares behind, so this file detects such saves on mounted drives.
//
// Each step first runs normally, and a rename or removal records a vacatedName. Once a draft has that name, and the
// old file is in the trash or has a backup name, the draft is merged into the old file. A file that was only
// renamed is not affected, and keeps its links.

// MountFormat is the first format that recognizes saves, and in which a lock can be broken.
const MountFormat = 5

const (
	// maxDraftVersions allows for clients that create a file empty, and flush it several times.
	maxDraftVersions = 8
	// maxDraftCopies limits how many versions that share a draft's object are examined, oldest first.
	maxDraftCopies = 8
	// maxSaveFolder limits how many entries of a removed folder are searched for old files.
	maxSaveFolder = 8
)

var backupSuffixes = []string{"~", ".bak", ".wbk", ".xlk"}

func isBackupName(name string) bool {
	return slices.ContainsFunc(backupSuffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// applyMountedStep runs a step that may be part of a save.
func (e *edit) applyMountedStep(step *pb.FileStep) (command.ID, error) {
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
	return e.applyPlainStep(step)
}

// itemAt returns the file or folder at a path, if it exists and the caller may Read it.
func (e *edit) itemAt(text string) (it item, ok bool) {
	p, err := e.locate(text, command.Read)
	if err != nil {
		return it, false
	}
	chain, err := p.find(e.tx)
	if err != nil {
		return it, false
	}
	return *chain.last(), true
}

// mountedPut commits an upload, and continues a save if the file arrives at a recently vacated name.
func (e *edit) mountedPut(req *pb.PutFile) (command.ID, error) {
	upload, to, uploadErr := e.findOwnUpload(req.Upload, req.Path)
	id, err := e.put(req)
	if err != nil || uploadErr != nil || upload.Size == 0 { // an empty file is only a placeholder for the real content
		return id, err
	}
	file, ok := e.itemAt(to.text)
	if !ok {
		return id, nil
	}
	vacated, ok := vacatedNamesByName.Find(e.tx, file.key())
	began := upload.expires - uploadLifetime
	if !ok || !e.isCaller(vacated.by) || began > vacated.until {
		return id, nil
	}
	vacated.until += e.now - max(began, vacated.at) // the time spent uploading does not count
	vacatedNames.Put(e.tx.Tx, vacated)
	return id, e.continueSave(&vacated)
}

// mountedTransfer runs a move or a copy. It records the name that a move vacates, and continues a save if the
// destination is a vacated name.
func (e *edit) mountedTransfer(step *pb.FileStep, req *pb.MoveFile) (command.ID, error) {
	source, _ := e.itemAt(req.From)
	id, err := e.applyPlainStep(step)
	if err != nil || source.folder {
		return id, err
	}
	target, _ := e.itemAt(req.To)
	isBackup := isBackupName(target.name)
	if vacated, ok := vacatedNamesByName.Find(e.tx, target.key()); ok && vacated.file == target.id {
		vacated.delete(e.tx) // the editor has undone its rename
		return id, nil
	}
	if step.GetMove() != nil && (target.id == source.id || isBackup) {
		deleteVacatedNamesOf(e.tx, source.id)
		e.recordVacatedName(source.key(), loadChain(e.tx, mustItem(e.tx, source.id)))
	}
	vacated, ok := vacatedNamesByName.Find(e.tx, target.key())
	switch {
	case !ok:
		return id, nil
	case isBackup || !e.isDraftVersion(&source.current, &vacated):
		vacated.delete(e.tx)
		return id, nil
	}
	return id, e.continueSave(&vacated)
}

// mountedRemove moves an item to the trash, and returns the id of its trash entry. It returns none if removing a
// file completed a save, because no entry remains.
func (e *edit) mountedRemove(text string) (command.ID, error) {
	removed, _ := e.itemAt(text)
	entry, err := e.remove(text)
	if err != nil {
		return none, err
	}
	if removed.folder { // macOS saves through a temporary folder
		for _, child := range firstN(children(e.tx, removed.id, ""), maxSaveFolder) {
			if _, err := e.finishSave(child.id, entry); err != nil {
				return none, err
			}
		}
		return entry, nil
	}
	if finished, err := e.finishSave(removed.id, entry); finished || err != nil {
		return none, err
	}
	// If the file was renamed just before its removal, that name was temporary. The next file with that name must
	// not inherit its shares.
	justRenamed := len(vacatedNamesOf(e.tx, removed.id)) > 0
	if !justRenamed || !isShared(e.tx, removed.id) {
		e.recordVacatedName(removed.key(), loadChain(e.tx, mustItem(e.tx, removed.id)))
	}
	return entry, nil
}

// continueSave is called when a file has arrived at a vacated name. It merges that draft into the old file, if the
// old file is in the trash or has a backup name.
func (e *edit) continueSave(vacated *vacatedName) error {
	old, ok := e.findOldFile(vacated)
	if !ok || vacated.saved {
		return nil
	}
	draft, ok := e.findDraft(vacated, old)
	if !ok || !old.inTrash() && !isBackupName(old.last().name) {
		return nil
	}
	// The trash entry can go if the drive keeps older versions. Otherwise a copy must stay, to allow an undo.
	if d, _ := old.driveOf(e.tx); old.inTrash() && d.versions > 0 {
		return e.mergeDraft(old.detach(e.tx), draft)
	}
	if err := e.chargeLink(old.last().current.size); err != nil { // these bytes will count twice
		return err
	}
	file, backup := e.swapForCopy(old)
	saved := e.recordVacatedName(vacated.name, backup)
	saved.saved = true
	vacatedNames.Put(e.tx.Tx, saved)
	return e.mergeDraft(file, draft)
}

// finishSave is called when a file has been moved to the trash. If that was the last step of a save, it merges the
// draft or purges the backup copy, and returns true.
func (e *edit) finishSave(file, entry command.ID) (finished bool, err error) {
	for _, vacated := range vacatedNamesOf(e.tx, file) {
		vacated.entry = entry
		old, ok := e.findOldFile(&vacated)
		if !ok {
			vacated.delete(e.tx)
			continue
		}
		if vacated.saved {
			vacated.delete(e.tx)
			queueForPurge(e.tx, old.detach(e.tx), purgeRoot)
			return true, nil
		}
		if draft, ok := e.findDraft(&vacated, old); ok {
			return true, e.mergeDraft(old.detach(e.tx), draft)
		}
		vacatedNames.Put(e.tx.Tx, vacated)
	}
	return false, nil
}

// findDraft returns the file at the vacated name if it is a draft: it is in the old file's drive, and has no shares
// or earlier history of its own.
func (e *edit) findDraft(vacated *vacatedName, old ancestorChain) (draft item, ok bool) {
	draft, ok = items.Get(e.tx, vacated.name)
	if !ok || draft.id == vacated.file || draft.tally.rows > maxDraftVersions || isShared(e.tx, draft.id) {
		return draft, false
	}
	if chain := loadChain(e.tx, draft); chain.inTrash() || chain[0].drive != old[0].drive {
		return draft, false
	}
	for older := range olderVersionsOf(e.tx, draft.id, none) {
		if earlier := mustVersion(e.tx, older.version); earlier.size > 0 && !e.isDraftVersion(&earlier, vacated) {
			return draft, false
		}
	}
	return draft, e.isDraftVersion(&draft.current, vacated)
}

// isDraftVersion reports whether a version can be part of a save. Either the caller has just written it, or it is
// the old file's own content, as when an editor restores its backup. A copy counts as being as old as its original.
func (e *edit) isDraftVersion(content *version, vacated *vacatedName) bool {
	copies := firstN(versionsByObject.Scan(e.tx, kv.Uint64Key(content.object), nil, false), maxDraftCopies)
	isOwn := func(c version) bool { return c.file == vacated.file }
	isUnrelated := func(c version) bool { return !e.isCaller(c.by) || c.created < vacated.at-saveWindow }
	return slices.ContainsFunc(copies, isOwn) || !slices.ContainsFunc(append(copies, *content), isUnrelated)
}

// swapForCopy detaches a file, and leaves a copy of its current version in its place.
func (e *edit) swapForCopy(chain ancestorChain) (file item, copied ancestorChain) {
	removed := chain.last().removal
	file = chain.detach(e.tx)
	v := file.current
	v.id, v.file = e.tx.NewID(), e.tx.NewID()
	versions.Insert(e.tx.Tx, v)
	reschedule(e.tx, trashTimer, v.file, 0, removed.due)
	it := newFileItem(v)
	it.removal = removed
	return file, chain[:len(chain)-1].attach(e.tx, it, file.name)
}

// mergeDraft replaces a draft by the detached old file, and adds the draft's versions to that file, except for
// empty older ones. The versions keep their ids, which clients use as ETags.
func (e *edit) mergeDraft(file, draft item) error {
	deleteVacatedNamesOf(e.tx, file.id)
	deleteVacatedNamesOf(e.tx, draft.id)
	chain := loadChain(e.tx, draft)
	chain.detach(e.tx)
	chain = chain[:len(chain)-1].attach(e.tx, file, draft.name)
	d, _ := chain.driveOf(e.tx)
	e.markChanged(&d)

	var contents []version
	var fromOtherDrives []olderVersion
	for _, older := range slices.Collect(olderVersionsOf(e.tx, draft.id, none)) {
		if v := mustVersion(e.tx, older.version); v.size > 0 {
			older.unlist(e.tx)
			contents = append(contents, v)
			if d.isOtherThan(older.replacedIn) {
				fromOtherDrives = append(fromOtherDrives, older)
			}
		} else {
			deleteOlderVersion(e.tx, older, false)
		}
	}
	for _, stale := range slices.Collect(staleObjectsOf(e.tx, draft.id)) {
		staleObjects.Delete(e.tx.Tx, stale.key())
		stale.file = file.id
		recordStaleObject(e.tx, stale)
	}
	for _, v := range append(contents, draft.current) {
		versions.Delete(e.tx.Tx, v.id)
		if err := addVersion(e.tx, &d, chain, v); err != nil {
			return err
		}
	}
	// addVersion has listed all of them as replaced in this drive.
	for _, original := range fromOtherDrives {
		if older, isKept := olderVersionsByID.Find(e.tx, original.version); isKept {
			older.replacedIn = original.replacedIn
			olderVersions.Put(e.tx.Tx, older)
		}
	}
	return nil
}
