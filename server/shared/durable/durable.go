// Package durable writes files and directories so that they survive a crash or a power failure.
package durable

import (
	"errors"
	"os"
)

// Close syncs and closes a file. Pass the error from writing it as err: if that is not nil, Close skips
// the sync and returns it.
func Close(file *os.File, err error) error {
	if err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}

// SyncFolder syncs a directory, which makes the creation, renaming and removal of its files durable.
func SyncFolder(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	return Close(folder, nil)
}
