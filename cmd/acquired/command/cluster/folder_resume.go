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
	"acquired/server/shared/durable"
)

// This file makes `cluster init` and `cluster join` safe to run concurrently, and to repeat after a crash.

// buildingPrefix starts the name of a staging directory. cli.MakeFolder fills an existing empty directory by writing
// all entries to a staging directory inside it, and then moving them up in alphabetical order.
const buildingPrefix = ".building."

// lockFolder locks a cluster directory, and waits for any other init or join that holds the lock. Automation often
// starts one such command for each machine at once.
func lockFolder(folder string) (unlock func(), err error) {
	dir, err := os.Open(folder)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	// Some network file systems cannot lock a directory, and must still work.
	_ = syscall.Flock(int(dir.Fd()), syscall.LOCK_EX)
	return func() { dir.Close() }, nil
}

// resumeFolder recovers from a cli.MakeFolder that was killed, and reports whether it added files. first is the name of
// the entry that MakeFolder moves first. If that entry has been moved, the staged entries are complete, and
// resumeFolder moves the rest. If nothing was moved, it deletes the staging directory. The caller must hold the lock.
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

// moveEntries moves all entries of a directory into another, and removes the emptied one. It overwrites nothing.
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

// repeatHint is the advice for an init or join whose result already exists.
const repeatHint = "choose another name, or add --if-not-exists to repeat an earlier run safely"

// notEmptyError is returned instead of the error of cli.MakeFolder, which suggests removing the directory. A cluster or
// node directory may hold the only copy of a key.
func notEmptyError(folder string) error {
	return cli.WithHint(fault.Exists.New("%s exists and is not empty", folder), repeatHint)
}
