package drive

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// Destroying a path also destroys what was moved to the trash from there. This file finds those items in two ways: by
// the path that they had, and by the id of their folder, which still matches after the folder was renamed or moved.

// maxTrashSearch limits the folders and trash entries that a search by ids reads.
const maxTrashSearch = 5000

// trashedItem is a trash entry or an item inside one, with the drive whose trash has it.
type trashedItem struct {
	item
	in drive
}

// trashedFrom returns the items that were moved to the trash from a path or from below it, in the drives on which
// the caller has Admin. None of them contains another.
func (a *Access) trashedFrom(p *resolvedPath, s *scope) ([]trashedItem, error) {
	byPath := a.trashedByPath(p, s)
	search := trashSearch{r: a.r, isFound: make(map[command.ID]bool), isSearched: make(map[command.ID]bool)}
	for _, trashed := range byPath {
		search.add(trashed.item)
	}
	search.addAt(p.base[0], p.names, s)
	if s.top != nil {
		search.addBelow(*s.top)
	}
	for i := 0; i < len(search.found); i++ { // a removed folder has trash entries of its own, which extend the list
		search.addBelow(search.found[i])
	}
	if search.isFull() {
		return byPath, fault.Exhausted.New("too many folders and trash entries to search for what was removed from %[2]s (the limit is %[1]d): destroy smaller parts of it first",
			maxTrashSearch, p.text).With("path", p.text)
	}
	if len(search.found) == len(byPath) {
		return byPath, nil
	}
	return a.keepDestroyable(search.found), nil
}

// keepDestroyable returns those of some items that are in the trash of a drive on which the caller has Admin. It
// leaves out an item if another one contains it.
func (a *Access) keepDestroyable(candidates []item) (kept []trashedItem) {
	isCandidate := make(map[command.ID]bool)
	for _, it := range candidates {
		isCandidate[it.id] = true
	}
	for _, it := range candidates {
		chain := loadChain(a.r, it)
		d, exists := chain.driveOf(a.r)
		isContained := slices.ContainsFunc(chain[:len(chain)-1], func(above item) bool { return isCandidate[above.id] })
		if exists && chain.inTrash() && !isContained && a.checkPermission(command.Admin, d.path) == nil {
			kept = append(kept, trashedItem{it, d})
		}
	}
	return kept
}

// trashedByPath returns the items whose former path is at or below a path. It also searches the enclosing drives,
// whose trash was used before a folder became a drive, and stops at the first one on which the caller lacks Admin.
func (a *Access) trashedByPath(p *resolvedPath, s *scope) (found []trashedItem) {
	d, names := p.drive, p.names
	for a.checkPermission(command.Admin, d.path) == nil {
		for _, it := range s.findTrashed(a.r, d.trash, names) {
			found = append(found, trashedItem{it, d})
		}
		names = slices.Concat([]string{d.path.Base()}, names)
		outer, ok := drivesByPath.Find(a.r, d.path.Parent())
		if !ok {
			break
		}
		d = outer
	}
	return found
}

// wants reports whether an item that had the scope's own path belongs to the scope. A file and a folder with the same
// name are unrelated.
func (s *scope) wants(it *item) bool {
	if it.folder {
		return s.wantsFolders()
	}
	return !s.foldersOnly
}

func (s *scope) wantsFolders() bool { return s.top == nil || s.top.folder }

// findTrashed returns the items in one trash that belong to the scope. names is the scope's path in that trash's
// drive. The result has entries that were removed from that path or below it, and items inside removed ancestors.
func (s *scope) findTrashed(r kv.Reader, trash command.ID, names []string) (found []item) {
	last := len(names) - 1
	for i := range names {
		for entry := range trashByPath.Scan(r, itemKey{trash, strings.Join(names[:i+1], "/")}, nil, false) {
			if i == last && s.wants(&entry) {
				found = append(found, entry)
			}
			if i == last || !entry.folder {
				continue
			}
			// The entry is a removed ancestor, so look for the rest of the path inside it.
			parent, missing := ancestorChain{entry}.descend(r, names[i+1:last])
			for _, name := range []string{names[last], names[last] + "/"} {
				if it, ok := items.Get(r, itemKey{parent.last().id, name}); ok && len(missing) == 0 && s.wants(&it) {
					found = append(found, it)
				}
			}
		}
	}
	if s.wantsFolders() {
		below := trashByPath.WithTextPrefix(r, namePrefix{trash, strings.Join(names, "/") + "/"})
		found = append(found, firstN(below, maxDestroyedEntries+1)...)
	}
	return found
}

// namePrefix is a key prefix that matches every itemKey whose name starts with the given one.
type namePrefix itemKey

// AppendKey implements kv.Key.
func (k namePrefix) AppendKey(b []byte) []byte { return append(k.parent.AppendKey(b), k.name...) }

// trashSearch finds trash entries by the ids of their folders, in any drive and without checking permissions. It
// reads nothing for a folder without hasRemovals, so it adds no work to the commands before placeFormat.
type trashSearch struct {
	r                   kv.Reader
	found               []item
	isFound, isSearched map[command.ID]bool
	// rows counts the folders and entries that were read.
	rows int
}

func (t *trashSearch) isFull() bool { return t.rows > maxTrashSearch }

func (t *trashSearch) add(it item) {
	if !t.isFound[it.id] {
		t.isFound[it.id] = true
		t.found = append(t.found, it)
	}
}

// addAt adds the removed items that would be at a path below root if they, and the folders above them, were put back.
func (t *trashSearch) addAt(root item, names []string, s *scope) {
	if !root.hasRemovals {
		return
	}
	level := []item{root}
	for _, name := range names {
		var next []item
		for _, it := range level {
			if it.folder && !t.isFull() {
				next = append(next, t.itemsNamed(it.id, name)...)
			}
		}
		level = next
	}
	for _, it := range level {
		isTop := s.top != nil && it.id == s.top.id
		if s.wants(&it) && !isTop {
			t.add(it)
		}
	}
}

// itemsNamed returns the items that have a name in a folder, and the trash entries that had it.
func (t *trashSearch) itemsNamed(folder command.ID, name string) []item {
	named := firstN(trashByFolder.Scan(t.r, itemKey{folder, name}, nil, false), maxTrashSearch+1)
	for _, stored := range []string{name, name + "/"} {
		if it, ok := items.Get(t.r, itemKey{folder, stored}); ok {
			named = append(named, it)
		}
	}
	t.rows += len(named)
	return named
}

// addBelow adds the entries that were removed from a folder, or from a folder that is now below it.
func (t *trashSearch) addBelow(folder item) {
	if !folder.hasRemovals || t.isSearched[folder.id] {
		return
	}
	t.isSearched[folder.id] = true
	for entry := range trashByFolder.WithTextPrefix(t.r, namePrefix{folder.id, ""}) {
		if t.rows++; t.isFull() {
			return
		}
		t.add(entry)
	}
	for subfolder := range foldersWithRemovals.Scan(t.r, folder.id, nil, false) {
		if t.rows++; t.isFull() {
			return
		}
		t.addBelow(subfolder)
	}
}
