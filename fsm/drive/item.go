package drive

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

// item is a file or a folder.
type item struct {
	// parent is none for the two roots of a drive.
	id, parent command.ID
	// name ends with a slash for a folder, so that listings sort as in S3. Roots, trash entries and the children of
	// purge roots have a serialName instead.
	name   string
	folder bool
	// tally has the totals of the item and everything below it. A root does not count itself.
	tally tally

	// current is a copy of the file's current version, so that a listing reads only one table.
	current version

	// drive is the id of the drive. It is set only in roots.
	drive command.ID
	// below is an upper bound on the size of the relative paths inside a folder. It never shrinks.
	below pathSize
	// purged is the name of the last child that the purge has taken out of this folder.
	purged string

	// removal is set only in a trash entry.
	removal removal

	// hasRemovals is set in a folder once a trash entry has recorded it, or a folder below it. It is never cleared.
	hasRemovals bool
	// written is the log index at which a file's current version last changed, or at which anything below a folder
	// was last written or moved in. It is 0 if that has not happened since writtenFormat.
	written uint64
}

// removal records where a trash entry came from, who removed it, and when it expires (due).
type removal struct {
	id command.ID
	// path is relative to the drive.
	path    string
	by      tree.Ref
	at, due int64
	// folder is the id of the folder that contained the item. It is none before placeFormat.
	folder command.ID
}

// pathSize is the depth and the length in bytes of a relative path. The length includes a slash after each name.
type pathSize struct{ depth, length uint64 }

func pathSizeOf(names ...string) (size pathSize) {
	for _, name := range names {
		length := uint64(len(strings.TrimSuffix(name, "/"))) + 1
		size = size.plus(pathSize{depth: 1, length: length})
	}
	return size
}

func (e pathSize) plus(other pathSize) pathSize {
	return pathSize{e.depth + other.depth, e.length + other.length}
}

func (it *item) fields(f kv.Fields) kv.Fields {
	f = f.With(it.id.Fields, it.parent.Fields).Text(&it.name).Bool(&it.folder).With(it.tally.fields)
	if it.folder {
		f = f.With(it.drive.Fields).Uint(&it.below.depth, &it.below.length).Text(&it.purged)
	} else {
		f = f.With(it.current.contentFields)
	}
	fitsFormat10 := it.removal.folder == none && !it.hasRemovals && it.written == 0
	if f.End(it.removal.id == none && !it.current.hasOptionalFields() && fitsFormat10) {
		return f
	}
	f = f.With(it.removal.id.Fields).Text(&it.removal.path).With(it.removal.by.Fields).Int(&it.removal.at, &it.removal.due)
	f = it.current.optionalFields(f, fitsFormat10)
	if f.End(fitsFormat10) {
		return f
	}
	return f.With(it.removal.folder.Fields).Bool(&it.hasRemovals).Uint(&it.written)
}

type itemKey struct {
	parent command.ID
	name   string
}

// AppendKey implements kv.Key.
func (k itemKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.name).AppendKey(k.parent.AppendKey(b))
}

func (it *item) key() itemKey { return itemKey{it.parent, it.name} }

var (
	items     = kv.NewTable(&Schema, "drive/item", (*item).fields, func(it item) itemKey { return it.key() }, 0)
	itemsByID = kv.NewUnique(&Schema, items, "drive/item_by_id", func(it item) command.ID { return it.id })

	// trashByPath indexes trash entries by the path from which they were removed.
	trashByPath = kv.NewIndex(&Schema, items, "drive/trash_by_path", func(it item, add func(itemKey)) {
		if it.removal.id != none {
			add(itemKey{it.parent, strings.TrimSuffix(it.removal.path, "/")})
		}
	})

	// trashByFolder indexes the trash entries of all drives by the folder and the name that they had.
	trashByFolder = kv.NewIndex(&Schema, items, "drive/trash_by_folder", func(it item, add func(itemKey)) {
		if it.removal.folder != none {
			add(itemKey{it.removal.folder, baseName(it.removal.path)})
		}
	})

	// foldersWithRemovals indexes folders by their parent, so that a search for trash entries reads no other items.
	foldersWithRemovals = kv.NewIndex(&Schema, items, "drive/folder_with_removals", func(it item, add func(command.ID)) {
		if it.hasRemovals {
			add(it.parent)
		}
	})
)

// The purge roots are the parents of permanently deleted items, and have no rows of their own. Objects below
// destroyRoot are deleted without a grace period.
var (
	purgeRoot   = command.ID{Counter: 1}
	destroyRoot = command.ID{Counter: 2}
)

// serialName converts an id to a unique name that sorts by age.
func serialName(id command.ID) string { return fmt.Sprintf("%016x%08x", id.Index, id.Counter) }

func mustItem(r kv.Reader, id command.ID) item {
	it, ok := itemsByID.Find(r, id)
	if !ok {
		panic("drive: no item " + id.String())
	}
	return it
}

// children returns the items in a folder whose names sort after the given name.
func children(r kv.Reader, folder command.ID, after string) iter.Seq[item] {
	return items.Between(r, itemKey{folder, after + "\x01"}, itemKey{folder, "\xff"})
}

// ancestorChain is an item together with its ancestors. The root comes first, and the item last.
type ancestorChain []item

// costOfLevel is the work charged for copying one item of a chain, in the units of package worklimit.
const costOfLevel = 8

// costOfNewFolder is charged in addition to a folder's rows. One step can create dozens of folders, and each new
// key grows the transaction.
const costOfNewFolder = 20

// loadChain reads the ancestors of an item.
func loadChain(r kv.Reader, it item) ancestorChain {
	chain := ancestorChain{it}
	for it.parent.Index != 0 {
		it = mustItem(r, it.parent)
		chain = append(chain, it)
	}
	slices.Reverse(chain)
	return chain
}

// findItem returns the chain and the drive of the item with an id. ok is false if it is missing or being purged.
func findItem(r kv.Reader, id command.ID) (chain ancestorChain, d drive, ok bool) {
	it, ok := itemsByID.Find(r, id)
	if !ok {
		return nil, d, false
	}
	chain = loadChain(r, it)
	d, ok = chain.driveOf(r)
	return chain, d, ok
}

func (c ancestorChain) last() *item { return &c[len(c)-1] }

// driveOf returns the drive that contains the item. ok is false if the item is being purged.
func (c ancestorChain) driveOf(r kv.Reader) (d drive, ok bool) { return drives.Get(r, c[0].drive) }

func (c ancestorChain) inTrash() bool { return c[0].id != c[0].drive }

func (c ancestorChain) indexOf(id command.ID) int {
	return slices.IndexFunc(c, func(it item) bool { return it.id == id })
}

// relativePath returns the path from the first item to the last. For an item in the trash, this is its former path.
func (c ancestorChain) relativePath() string {
	var b strings.Builder
	for _, it := range c[1:] {
		if it.removal.id != none {
			b.WriteString(it.removal.path)
		} else {
			b.WriteString(it.name)
		}
	}
	return b.String()
}

// pathSize returns the size of the path from the root to the last item.
func (c ancestorChain) pathSize() (size pathSize) {
	for _, it := range c[1:] {
		size = size.plus(pathSizeOf(it.name))
	}
	return size
}

// addToTallies adds change to the tallies of the last item and all its ancestors, updates their path bounds and
// hasRemovals, and stores them.
func (c ancestorChain) addToTallies(tx *command.Tx, change tally) {
	kv.MeterOf(tx).Charge(len(c) * costOfLevel)
	for i := len(c) - 1; i >= 0; i-- {
		c[i].tally = c[i].tally.plus(change)
		if i+1 < len(c) {
			child := c[i+1].below.plus(pathSizeOf(c[i+1].name))
			c[i].below.depth = max(c[i].below.depth, child.depth)
			c[i].below.length = max(c[i].below.length, child.length)
			c[i].hasRemovals = c[i].hasRemovals || c[i+1].hasRemovals
		}
		items.Put(tx.Tx, c[i])
	}
}

// attach puts an item into the last folder of the chain, and returns the item's chain.
func (c ancestorChain) attach(tx *command.Tx, it item, name string) ancestorChain {
	total := it.tally
	it.parent, it.name = c.last().id, name
	it.tally = tally{} // addToTallies restores it
	c = slices.Concat(c, ancestorChain{it})
	c.addToTallies(tx, total)
	return c
}

// createFolders creates nested folders in the last folder of the chain, and returns the chain of the
// innermost. It writes each folder once, however many are nested in it.
func (c ancestorChain) createFolders(tx *command.Tx, names []string) ancestorChain {
	if len(names) == 0 {
		return c
	}
	kv.MeterOf(tx).Charge(len(names) * costOfNewFolder)
	outermost := len(c)
	c = slices.Grow(slices.Clip(c), len(names))
	for _, name := range names {
		c = append(c, item{id: tx.NewID(), parent: c.last().id, name: name + "/", folder: true})
	}
	for i := len(c) - 1; i > outermost; i-- {
		c[i].tally.rows = uint64(len(c) - i)
		c[i-1].below = c[i].below.plus(pathSizeOf(c[i].name))
		items.Insert(tx.Tx, c[i])
	}
	c[:outermost+1].addToTallies(tx, tally{rows: uint64(len(names))})
	return c
}

// detach removes the last item from its folder or from the trash. The caller must attach it elsewhere or purge it.
func (c ancestorChain) detach(tx *command.Tx) item {
	it := *c.last()
	items.Delete(tx.Tx, it.key())
	c[:len(c)-1].addToTallies(tx, it.tally.negated())
	if it.removal.id != none {
		reschedule(tx, trashTimer, it.id, it.removal.due, 0)
		it.removal = removal{}
	}
	return it
}

// descend extends the chain with the named subfolders, as far as they exist. It returns the chain of the deepest
// one, and the remaining names.
func (c ancestorChain) descend(r kv.Reader, names []string) (ancestorChain, []string) {
	kv.MeterOf(r).Charge((len(c) + len(names)) * costOfLevel)
	c = append(make(ancestorChain, 0, len(c)+len(names)+1), c...) // with room for a file
	for ; len(names) > 0; names = names[1:] {
		next, ok := items.Get(r, itemKey{c.last().id, names[0] + "/"})
		if !ok {
			break
		}
		c = append(c, next)
	}
	return c, names
}
