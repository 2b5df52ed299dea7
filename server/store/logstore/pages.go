package logstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"go.etcd.io/bbolt"
)

// checkFile reads every page in use in a bbolt file, and returns an error if one is corrupt. It must run before
// bbolt opens the file for writing. bbolt then scans for free pages without validating page numbers, in its own
// goroutine, where a panic cannot be recovered.
func checkFile(path string) error {
	return guard(func() error {
		// In read-only mode, bbolt reads only the meta pages. It also locks the file, so that no other process
		// writes to it during the check.
		db, err := bbolt.Open(path, fileMode, &bbolt.Options{ReadOnly: true, Timeout: lockTimeout})
		if err != nil {
			return err
		}
		return errors.Join(checkPages(db), db.Close())
	})
}

func checkPages(db *bbolt.DB) error {
	tx, err := db.Begin(false)
	if err != nil {
		return err
	}
	file, err := os.Open(db.Path())
	if err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return errors.Join(walkFile(tx, file), file.Close(), tx.Rollback())
}

func walkFile(tx *bbolt.Tx, file *os.File) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if info.Size() < tx.Size() {
		return fmt.Errorf("%w: it has %d bytes, but should have %d", ErrDamaged, info.Size(), tx.Size())
	}
	pageSize := tx.DB().Info().PageSize
	w := &pageWalker{file: file, pageSize: pageSize, seen: make([]bool, tx.Size()/int64(pageSize))}
	if err := w.checkBuckets(uint64(tx.Cursor().Bucket().RootPage())); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return nil
}

// pageWalker visits the pages of a bbolt file, each at most once.
type pageWalker struct {
	file     io.ReaderAt
	pageSize int
	seen     []bool // by page number
}

// checkBuckets checks the tree that lists the buckets, and then each bucket's tree. raft-boltdb creates its two
// buckets in one transaction, so a file has both or neither.
func (w *pageWalker) checkBuckets(root uint64) error {
	var names []string
	var roots []uint64
	err := w.walkTree(root, func(e element) error {
		if e.flags != bucketFlag || len(e.value) < bucketHeaderSize {
			return fmt.Errorf("invalid bucket list: %q is not a bucket", e.key)
		}
		names = append(names, string(e.key))
		if root := binary.NativeEndian.Uint64(e.value); root != 0 {
			roots = append(roots, root)
			return nil
		}
		return checkInline(e.value[bucketHeaderSize:])
	})
	if err != nil {
		return err
	}
	if len(names) != 0 && !slices.Equal(names, []string{"conf", "logs"}) {
		return fmt.Errorf("the log database has unexpected buckets %q", names)
	}
	for _, root := range roots {
		if err := w.walkTree(root, checkEntry); err != nil {
			return err
		}
	}
	return nil
}

// checkInline checks a small bucket whose page is stored inline, in its parent's value.
func checkInline(data []byte) error {
	p, err := parsePage(data)
	if err != nil {
		return err
	}
	if !p.leaf {
		return errors.New("corrupt inline bucket: its page is not a leaf")
	}
	for _, e := range p.elements {
		if err := checkEntry(e); err != nil {
			return err
		}
	}
	return nil
}

func checkEntry(e element) error {
	if e.flags != 0 {
		return fmt.Errorf("corrupt entry: key %x has unexpected flags %x", e.key, e.flags)
	}
	return nil
}

// walkTree calls visit for each leaf element below the root, and checks that the keys ascend.
func (w *pageWalker) walkTree(root uint64, visit func(element) error) error {
	var last []byte
	return w.walkSubtree(root, nil, &last, visit)
}

// walkSubtree is the recursive step of walkTree. Each key must be at least minKey, and greater than lastKey,
// which is the last leaf key visited.
func (w *pageWalker) walkSubtree(id uint64, minKey []byte, lastKey *[]byte, visit func(element) error) error {
	p, err := w.readPage(id)
	if err != nil {
		return fmt.Errorf("page %d: %w", id, err)
	}
	for _, e := range p.elements {
		if bytes.Compare(e.key, minKey) < 0 || (*lastKey != nil && bytes.Compare(e.key, *lastKey) <= 0) {
			return fmt.Errorf("page %d is corrupt: key %x is out of order", id, e.key)
		}
		if !p.leaf {
			if err := w.walkSubtree(e.child, e.key, lastKey, visit); err != nil {
				return err
			}
			continue
		}
		if err := visit(e); err != nil {
			return fmt.Errorf("page %d: %w", id, err)
		}
		*lastKey = append((*lastKey)[:0], e.key...)
	}
	return nil
}

// readPage reads and parses a page with its overflow pages, and marks them as seen.
func (w *pageWalker) readPage(id uint64) (page, error) {
	header := make([]byte, pageHeaderSize)
	if err := w.read(header, id, 1); err != nil {
		return page{}, err
	}
	if found := binary.NativeEndian.Uint64(header); found != id {
		return page{}, fmt.Errorf("wrong page number in the page header: found page %d in its place", found)
	}
	pages := 1 + uint64(binary.NativeEndian.Uint32(header[12:]))
	if pages > uint64(len(w.seen)) {
		return page{}, fmt.Errorf("corrupt page header: the page claims to be %d pages long, but the file has only %d", pages, len(w.seen))
	}
	data := make([]byte, pages*uint64(w.pageSize))
	if err := w.read(data, id, pages); err != nil {
		return page{}, err
	}
	for i := range pages {
		if w.seen[id+i] {
			return page{}, errors.New("corrupt page tree: the page is used twice")
		}
		w.seen[id+i] = true
	}
	return parsePage(data)
}

// read fills data from the start of page id. That page and its overflow pages must be within the file, and must
// not be the two meta pages.
func (w *pageWalker) read(data []byte, id, pages uint64) error {
	if end := uint64(len(w.seen)); id < 2 || id >= end || pages > end-id {
		return fmt.Errorf("the page is out of bounds: the file ends at page %d", end)
	}
	_, err := w.file.ReadAt(data, int64(id)*int64(w.pageSize))
	return err
}

// The layout of bbolt's pages, in the machine's byte order. A page has a header, then its elements, and
// then the keys and values that they point to.
//
//	page header      number (uint64), flags, element count (uint16), overflow pages (uint32)
//	branch element   position, key size (uint32), child page (uint64)
//	leaf element     flags, position, key size, value size (uint32)
//	bucket value     root page, sequence (uint64), and an inline page if the root is zero
const (
	pageHeaderSize   = 16
	elementSize      = 16
	bucketHeaderSize = 16

	branchFlag = 0x01
	leafFlag   = 0x02
	bucketFlag = 0x01
)

type page struct {
	leaf     bool
	elements []element
}

type element struct {
	flags uint32 // of a leaf
	key   []byte
	value []byte // of a leaf
	child uint64 // of a branch
}

func parsePage(data []byte) (page, error) {
	if len(data) < pageHeaderSize {
		return page{}, errors.New("the log is corrupt: a page is shorter than its header")
	}
	flags := binary.NativeEndian.Uint16(data[8:])
	count := int(binary.NativeEndian.Uint16(data[10:]))
	switch {
	case flags != branchFlag && flags != leafFlag:
		return page{}, fmt.Errorf("corrupt page header: unexpected flags %x", flags)
	case flags == branchFlag && count == 0:
		return page{}, errors.New("corrupt page: branch is empty")
	case pageHeaderSize+count*elementSize > len(data):
		return page{}, fmt.Errorf("corrupt page header: invalid number of elements: %d", count)
	}
	p := page{leaf: flags == leafFlag, elements: make([]element, count)}
	for i := range p.elements {
		e, err := parseElement(data[pageHeaderSize+i*elementSize:], p.leaf)
		if err != nil {
			return page{}, fmt.Errorf("element %d: %w", i, err)
		}
		p.elements[i] = e
	}
	return p, nil
}

// parseElement decodes the element at the start of data. Its position field is relative to that start.
func parseElement(data []byte, leaf bool) (element, error) {
	uint32At := func(i int) uint32 { return binary.NativeEndian.Uint32(data[4*i:]) }
	e := element{child: binary.NativeEndian.Uint64(data[8:])}
	position, keySize, valueSize := uint32At(0), uint32At(1), uint32(0)
	if leaf {
		e = element{flags: uint32At(0)}
		position, keySize, valueSize = uint32At(1), uint32At(2), uint32At(3)
	}
	keyStart := uint64(position)
	valueStart := keyStart + uint64(keySize)
	end := valueStart + uint64(valueSize)
	if keySize == 0 || end > uint64(len(data)) {
		return element{}, fmt.Errorf("invalid bounds: its key is at bytes %d to %d and its value ends at byte %d, with %d bytes left in the page", keyStart, valueStart, end, len(data))
	}
	e.key, e.value = data[keyStart:valueStart], data[valueStart:end]
	return e, nil
}
