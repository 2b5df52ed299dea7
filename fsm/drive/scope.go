package drive

import (
	"math"
	"slices"
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// scope selects all versions at and below a path in one drive, for bulk commands. It includes current versions,
// older versions, and files that were moved to the trash from there.
type scope struct {
	drive drive
	// top is the item at the path, or nil if there is none. The trash may still have entries from the path.
	top *item
	// relative is the path in the drive, without a trailing slash.
	relative string
	// withTrash is false if top is itself a trash entry.
	withTrash bool
	// foldersOnly excludes a file in the trash that had the same path as the folder.
	foldersOnly bool
	// mayRead, if not nil, excludes the trash entries for which it returns false.
	mayRead func(entry *item) bool
}

// locateScope returns the scope of an existing file, folder or drive. It rejects a path in a share, with an error
// that names the action.
func (a *Access) locateScope(text, action string, needs ...command.Operation) (scope, error) {
	p, err := a.locate(text, needs...)
	if err != nil {
		return scope{}, err
	}
	if p.viaShare != nil {
		return scope{}, errNotThroughShare(action)
	}
	s := p.scope(a.r)
	if s.top == nil {
		return s, p.notFound()
	}
	return s, nil
}

func (p *resolvedPath) scope(r kv.Reader) scope {
	s := scope{drive: p.drive, relative: strings.Join(p.names, "/"), withTrash: true, foldersOnly: p.folder}
	if chain, err := p.find(r); err == nil {
		s.top, s.foldersOnly = chain.last(), chain.last().folder
	}
	return s
}

// hasInTrash reports whether a trash entry of the drive belongs to the scope. A file and a folder with the same
// name are unrelated.
func (s *scope) hasInTrash(entry *item) bool {
	switch {
	case !s.withTrash, s.mayRead != nil && !s.mayRead(entry):
		return false
	case s.relative == "":
		return true
	case entry.removal.path == s.relative:
		return !s.foldersOnly
	case s.top != nil && !s.top.folder:
		return false
	}
	return strings.HasPrefix(entry.removal.path, s.relative+"/")
}

// contains reports whether the file of a chain belongs to the scope.
func (s *scope) contains(chain ancestorChain) bool {
	if s.top != nil && chain.indexOf(s.top.id) >= 0 {
		return true
	}
	return chain[0].id == s.drive.trash && s.hasInTrash(&chain[1])
}

// maxWalked is how many items and versions one page of a walk visits.
const maxWalked = 1000

// walk visits the versions in the scope, oldest first within each file, until the page is full or done returns
// true. It returns the cursor of the next page, or "" at the end. visit may delete the older version that it is
// given, but must not delete items.
func (s *scope) walk(r kv.Reader, cursor string, done func() bool, visit func(version command.ID) error) (next string, err error) {
	at, ok := parseWalkPosition(cursor)
	if !ok {
		return "", command.BadCursor(cursor)
	}
	w := &walker{r: r, scope: s, done: done, visit: visit}
	if !at.inTrash {
		if s.top != nil && !w.visitItem(s.top, nil, at) {
			return w.next, w.err
		}
		at = walkPosition{}
	}
	if s.withTrash {
		trash := mustItem(r, s.drive.trash)
		w.inTrash = true
		w.visitItem(&trash, nil, at)
	}
	return w.next, w.err
}

// walkPosition is a parsed cursor. names is the path of the next item, relative to the scope's top or to the trash.
// For a file, sequence identifies the next version.
type walkPosition struct {
	inTrash  bool
	sequence command.ID
	names    []string
}

// currentSequence is the sequence number of a file's current version, which sorts last.
var currentSequence = command.ID{Index: math.MaxInt64, Counter: 1}

// A cursor separates its parts with newlines, which no name contains.
const (
	cursorOfFiles = "files"
	cursorOfTrash = "trash"
)

func (p walkPosition) String() string {
	section := cursorOfFiles
	if p.inTrash {
		section = cursorOfTrash
	}
	return strings.Join(append([]string{section, idText(p.sequence)}, p.names...), "\n")
}

func parseWalkPosition(cursor string) (p walkPosition, ok bool) {
	if cursor == "" {
		return p, true
	}
	if len(cursor) > 2*maxPathLength || strings.ContainsRune(cursor, 0) {
		return p, false
	}
	parts := strings.Split(cursor, "\n")
	if len(parts) < 2 || parts[0] != cursorOfFiles && parts[0] != cursorOfTrash {
		return p, false
	}
	sequence, err := parseOptionalID("cursor", parts[1])
	return walkPosition{inTrash: parts[0] == cursorOfTrash, sequence: sequence, names: parts[2:]}, err == nil
}

// walker holds the state of one page of a walk. Its methods return false when the walk must stop.
type walker struct {
	r     kv.Reader
	scope *scope
	done  func() bool
	visit func(command.ID) error

	inTrash bool
	steps   int
	next    string
	err     error
}

// walkBatch is how many rows are read ahead. No scan may be open while visit writes.
const walkBatch = 64

// takeStep reports whether the page has room for another step. If not, it sets the cursor to the given position.
// Every page takes at least one step.
func (w *walker) takeStep(names []string, sequence command.ID) bool {
	if w.steps >= maxWalked || w.steps > 0 && w.done() {
		w.next = walkPosition{w.inTrash, sequence, names}.String()
		return false
	}
	w.steps++
	return true
}

// visitItem visits an item and its descendants, starting at from. names is the item's path, and from is relative to
// the item.
func (w *walker) visitItem(it *item, names []string, from walkPosition) bool {
	if w.inTrash && len(names) == 1 && !w.scope.hasInTrash(it) {
		return true
	}
	if !it.folder {
		return w.visitFile(it, names, from.sequence)
	}
	names = slices.Clip(names)
	after := ""
	if len(from.names) > 0 {
		after, from.names = from.names[0], from.names[1:]
		if child, ok := items.Get(w.r, itemKey{it.id, after}); ok && !w.visitItem(&child, append(names, after), from) {
			return false
		}
	}
	for {
		batch := firstN(children(w.r, it.id, after), walkBatch)
		for _, child := range batch {
			after = child.name
			below := append(names, after)
			if !w.takeStep(below, none) || !w.visitItem(&child, below, walkPosition{}) {
				return false
			}
		}
		if len(batch) < walkBatch {
			return true
		}
	}
}

func (w *walker) visitFile(file *item, names []string, from command.ID) bool {
	for more := file.tally.rows > 1; more; {
		batch := firstN(olderVersionsOf(w.r, file.id, from), walkBatch)
		for _, older := range batch {
			if !w.visitVersion(older.version, names, older.key.sequence) {
				return false
			}
			from = command.ID{Index: older.key.sequence.Index, Counter: older.key.sequence.Counter + 1}
		}
		more = len(batch) == walkBatch
	}
	return w.visitVersion(file.current.id, names, currentSequence)
}

func (w *walker) visitVersion(id command.ID, names []string, sequence command.ID) bool {
	if !w.takeStep(names, sequence) {
		return false
	}
	w.err = w.visit(id)
	return w.err == nil
}

func checkAge(seconds int64) error {
	if seconds < 0 || seconds > maxDays*(calendar.Day/calendar.Second) {
		return fault.Invalid.New("an age of %d seconds is out of range: it must be from 0 to %d days", seconds, maxDays)
	}
	return nil
}
