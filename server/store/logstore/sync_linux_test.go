package logstore

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// TestOpenSyncsWhatItAccepts leaves the files as a killed process can: written, and only in the page cache.
func TestOpenSyncsWhatItAccepts(t *testing.T) {
	t.Parallel()
	path := tempPath(t)
	fillSegments(t, path)
	dirtyPages := func(file *os.File) uint64 {
		var stat unix.Cachestat_t
		if err := unix.Cachestat(uint(file.Fd()), &unix.CachestatRange{}, &stat, 0); err != nil {
			t.Skipf("this kernel does not report dirty pages: %v", err)
		}
		return stat.Dirty
	}
	var files []*os.File
	for _, name := range []string{readFolder(t, folderOf(path)).newest(), valuesFile} {
		file, err := os.OpenFile(filepath.Join(folderOf(path), name), os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if _, err := file.Write(readFile(t, file.Name())); err != nil {
			t.Fatal(err)
		}
		if dirtyPages(file) == 0 {
			t.Skip("this file system keeps no dirty pages")
		}
		files = append(files, file)
	}
	open(t, path)
	for _, file := range files {
		if dirty := dirtyPages(file); dirty > 0 {
			t.Errorf("%s has %d unsynced pages after Open", file.Name(), dirty)
		}
	}
}
