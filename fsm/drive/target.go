package drive

import (
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// A request for approval names a file or folder by its path, and can wait for weeks. This file tells package request
// whether the path still means what it did.

// writtenFormat is the first format in which items record when they were last written.
const writtenFormat = 11

// markWritten sets item.written in a chain, which the caller must then store. With that mark, a request to destroy a
// folder of any size is checked with one read.
func (c ancestorChain) markWritten(tx *command.Tx) {
	if tx.Format < writtenFormat {
		return
	}
	for i := range c {
		c[i].written = tx.Index
	}
}

// notIn returns the end of a chain, without the ancestors that it has in common with another.
func (c ancestorChain) notIn(other ancestorChain) ancestorChain {
	common := 0
	for common < min(len(c), len(other)) && c[common].id == other[common].id {
		common++
	}
	return c[common:]
}

// Target records the file or folder that a path named at some time. The zero value records nothing.
type Target struct {
	// index is the log index of that time.
	index uint64
	// drive and item are none if there was nothing at the path.
	drive, item command.ID
}

// Fields is its [kv.Layout].
func (t *Target) Fields(f kv.Fields) kv.Fields {
	return f.Uint(&t.index).With(t.drive.Fields, t.item.Fields)
}

// unrestrictedAccess finds files whoever may read them, because an approver can have more permissions than an asker.
func unrestrictedAccess(tx *command.Tx) *Access {
	return &Access{r: tx, now: tx.Time, caller: &command.Caller{Principal: command.System}}
}

// TargetAt returns what a path names now. It checks no permissions.
func TargetAt(tx *command.Tx, text string) Target {
	t := Target{index: tx.Index}
	p, err := unrestrictedAccess(tx).locate(text)
	if err != nil {
		return t
	}
	if chain, err := p.find(tx); err == nil {
		t.drive, t.item = p.drive.root, chain.last().id
	}
	return t
}

// The results of Target.Change. They follow the path in a stored refusal, so change them only with a new format.
const (
	targetReplaced = "is now another file or folder"
	targetMoved    = "was renamed or moved"
	targetWritten  = "has new content, which would be destroyed with it"
)

// Change says how the path of a target has changed since, or returns "". An item that has only gone to the trash has
// not changed. If isDestroyed is set, new content in anything that Destroy would delete is a change too.
//
// It checks no permissions: show the result only to those who may read or administer the drive that it returns.
func (t Target) Change(tx *command.Tx, text string, isDestroyed bool) (change string, in path.Path) {
	if t.index == 0 {
		return "", ""
	}
	a := unrestrictedAccess(tx)
	p, err := a.locate(text)
	if err != nil { // no drive has the path, so the command is refused
		return "", ""
	}
	s := p.scope(tx)
	switch {
	case s.top != nil && s.top.id != t.item:
		change = targetReplaced
	case t.hasMoved(tx, &p):
		change = targetMoved
	case isDestroyed:
		change = t.changeOfContent(a, &p, &s)
	}
	return change, p.drive.path
}

// hasMoved reports whether the target has another path or drive now, or had another path when it went to the trash.
func (t Target) hasMoved(r kv.Reader, p *resolvedPath) bool {
	chain, d, exists := findItem(r, t.item)
	if !exists {
		return false
	}
	return !p.isPathOf(&d, chain) || !chain.inTrash() && d.root != t.drive
}

// isPathOf reports whether the last item of a chain in d is at the path, or was removed from there.
func (p *resolvedPath) isPathOf(d *drive, chain ancestorChain) bool {
	return strings.TrimSuffix(d.pathOf(chain), "/") == strings.TrimSuffix(p.fullPath(), "/")
}

// changeOfContent is Change for the items that destroying the scope would delete, including those in the trash.
func (t Target) changeOfContent(a *Access, p *resolvedPath, s *scope) string {
	if s.top != nil && t.predatesContentOf(s.top) {
		return targetWritten
	}
	if len(p.names) == 0 { // whatever was added to a drive's trash was written to the drive first
		return ""
	}
	found, _ := a.trashedFrom(p, s) // Destroy itself refuses a search that is too large
	for _, trashed := range found {
		if t.predatesContentOf(&trashed.item) {
			return targetWritten
		}
		chain := loadChain(a.r, trashed.item)
		wasRemovedSince := chain.trashEntry().Index >= t.index
		if wasRemovedSince && trashed.id != t.item && p.isPathOf(&trashed.in, chain) {
			return targetReplaced
		}
	}
	return ""
}

// predatesContentOf reports whether an item has content that was written or moved there after the target was recorded.
func (t Target) predatesContentOf(it *item) bool {
	return it.written >= t.index || !it.folder && it.id.Index >= t.index
}

// TrashedSince returns the drive at a path if its trash has an entry that was made at a log index or later, and
// otherwise "". Like Change, it checks no permissions.
func TrashedSince(tx *command.Tx, text string, index uint64) path.Path {
	d, err := findDrive(tx, text)
	if err != nil || !d.hasTrashedSince(tx, index) {
		return ""
	}
	return d.path
}
