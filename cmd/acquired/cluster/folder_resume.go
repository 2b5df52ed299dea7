package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
	"acquired/server/durable"
)

// buildingPrefix starts the name of the directory in which cli.MakeFolder prepares the content of an
// empty directory.
const buildingPrefix = ".building."

// lockFolder waits for other runs of init and join in a cluster directory. Automation often starts
// one for each machine at once.
func lockFolder(folder string) (unlock func(), err error) {
	dir, err := os.Open(folder)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	// Some network file systems cannot lock a directory, and must still work.
	_ = syscall.Flock(int(dir.Fd()), syscall.LOCK_EX)
	return func() { dir.Close() }, nil
}

// resumeFolder cleans up after a cli.MakeFolder that was killed, and reports whether it added files.
// MakeFolder writes all entries before it moves any. So if the first in alphabetical order has
// arrived, the rest are complete. The caller must hold the lock.
func resumeFolder(folder, first string) (resumed bool, err error) {
	entries, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, &cli.UsageError{Err: err}
	}
	for _, entry := range entries {
		if !entry.IsDir() || !strings.HasPrefix(entry.Name(), buildingPrefix) {
			continue
		}
		building := filepath.Join(folder, entry.Name())
		if len(entries) == 1 {
			return false, os.RemoveAll(building)
		}
		if cli.FileExists(filepath.Join(folder, first)) && !cli.FileExists(filepath.Join(building, first)) {
			return true, moveEntries(building, folder)
		}
	}
	return false, nil
}

// moveEntries empties and removes a directory. It overwrites nothing.
func moveEntries(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		target := filepath.Join(to, entry.Name())
		if cli.FileExists(target) {
			return fault.Exists.New("cannot finish the interrupted run in %s, because %s exists", from, target)
		}
		if err := os.Rename(filepath.Join(from, entry.Name()), target); err != nil {
			return err
		}
	}
	return errors.Join(os.Remove(from), durable.SyncFolder(to))
}

// repeatHint follows the refusal of an init or join whose result exists.
const repeatHint = "choose another name, or add --if-not-exists to repeat an earlier run safely"

// notEmptyError replaces the refusal of cli.MakeFolder, because this directory may hold the only copy of a key.
func notEmptyError(folder string) error {
	return cli.WithHint(fault.Exists.New("%s exists and is not empty", folder), repeatHint)
}
