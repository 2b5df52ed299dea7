package worker

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// fileStamp is the metadata by which the worker detects that a file has changed.
type fileStamp struct {
	kind     fs.FileMode
	inode    uint64
	size     int64
	modified int64
}

func stampOf(kind fs.FileMode, stat *unix.Stat_t) fileStamp {
	return fileStamp{kind, stat.Ino, stat.Size, stat.Mtim.Nano()}
}

// hasSameContent ignores a new owner, mode or hard link.
func (s fileStamp) hasSameContent(other fileStamp) bool {
	return s.inode == other.inode && s.size == other.size && s.modified == other.modified
}

// fileSet has the leaves of a tree by their relative names: files of all kinds, and empty directories.
type fileSet map[string]fileStamp

// survey lists the tree below a directory, which may be a symbolic link. It continues after an error, and returns the
// first error. An unreadable directory is listed with the kind fs.ModeIrregular.
func survey(directory string) (files fileSet, first error) {
	files = make(fileSet)
	top := directory + "/"
	_ = filepath.WalkDir(top, func(at string, entry fs.DirEntry, err error) error {
		var stat unix.Stat_t
		kind := fs.ModeIrregular
		if err == nil {
			kind, err = entry.Type(), unix.Lstat(at, &stat)
		}
		first = cmp.Or(first, err)
		if name := strings.TrimPrefix(at, top); name != "" {
			files[name] = stampOf(kind, &stat)
			delete(files, filepath.Dir(name)) // the parent is not empty, so it is not a leaf
		}
		return nil
	})
	return files, first
}

// take removes the files that match, and returns them.
func (f fileSet) take(matches func(name string, stamp fileStamp) bool) fileSet {
	taken := make(fileSet)
	for name, stamp := range f {
		if matches(name, stamp) {
			taken[name] = stamp
			delete(f, name)
		}
	}
	return taken
}

// maxExamples is how many files a list in the job's log names.
const maxExamples = 8

// notes returns a message for the job's log, such as `text: "a", "b" and 3 more`, or nil if the set is empty. It picks
// one example from each top-level entry, so that a large subdirectory does not hide the others, and joins it to directory.
func (f fileSet) notes(text, directory string) []string {
	const maxLength = 80
	if len(f) == 0 {
		return nil
	}
	names := slices.CompactFunc(slices.Sorted(maps.Keys(f)), func(a, b string) bool {
		firstOfA, _, _ := strings.Cut(a, "/")
		firstOfB, _, _ := strings.Cut(b, "/")
		return firstOfA == firstOfB
	})
	var examples []string
	for _, name := range names[:min(len(names), maxExamples)] {
		if len(name) > maxLength {
			name = name[:maxLength] + "..."
		}
		examples = append(examples, fmt.Sprintf("%q", filepath.Join(directory, name)))
	}
	note := text + ": " + strings.Join(examples, ", ")
	if more := len(f) - len(examples); more > 0 {
		note += fmt.Sprintf(" and %d more", more)
	}
	return []string{note}
}
