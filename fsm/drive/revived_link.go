package drive

import (
	"slices"

	"acquired/proto/fault"
)

// People remove a folder to take it offline, and the colleague who restores it may not know that it had a public link.
// So a restore switches a link on again only if the caller asks for that.

// revivedLinkFormat is the first format that refuses such a restore.
const revivedLinkFormat = 11

// noteTrashedLinks adds the links that restoring an entry of d's trash could switch on to e.trashedLinks. It reads
// either the entry's items or the drive's shares, whichever are fewer.
func (e *edit) noteTrashedLinks(d *drive, entry *item) {
	if !e.guardsLinks || d.shares == 0 || slices.Contains(e.searchedTrashes, d.root) {
		return
	}
	if entry.folder && entry.tally.rows > d.shares {
		e.noteAllTrashedLinks(d)
		return
	}
	noteLinksOf := func(_ string, it *item) bool {
		for s := range sharesByTarget.Scan(e.tx, it.id, nil, false) {
			if s.isLink() {
				e.trashedLinks = append(e.trashedLinks, s)
			}
		}
		return true
	}
	noteLinksOf("", entry)
	if entry.folder {
		walkFolder(e.tx, entry.id, "", "", true, noteLinksOf)
	}
}

func (e *edit) noteAllTrashedLinks(d *drive) {
	e.searchedTrashes = append(e.searchedTrashes, d.root)
	for s := range sharesByDrive.Scan(e.tx, d.root, nil, false) {
		if s.isLink() && loadChain(e.tx, mustItem(e.tx, s.item)).inTrash() {
			e.trashedLinks = append(e.trashedLinks, s)
		}
	}
}

// checkRevivedLinks refuses the command if a link that was in the trash works after its last step.
func (e *edit) checkRevivedLinks() error {
	for _, s := range e.trashedLinks {
		if _, _, inactive := s.resolve(e.tx, e.now); inactive == "" {
			return fault.Conflict.New("public link %s would open these files again: end it first, or choose to keep it", s.id).
				With("reason", "shared").With("share", s.id.String())
		}
	}
	return nil
}
