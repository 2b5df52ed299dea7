package durable

import (
	"errors"
	"os"
	"path/filepath"
)

// ReplaceOptions configure ReplaceFile. The zero value syncs, and allows concurrent writers.
type ReplaceOptions struct {
	// SoleWriter promises that nobody else writes the file or can create files beside it. The temporary
	// file then has a fixed name, the path plus ".partial", so repeated crashes leave at most one behind.
	SoleWriter bool
	// NoSync skips syncing. The replacement is still atomic if the process is killed, but not if the
	// machine crashes.
	NoSync bool
}

// ReplaceFile atomically creates or replaces a file, with mode 0600. It writes a temporary file in
// the same directory and renames it, so readers see either the old content or the new.
func ReplaceFile(path string, content []byte, options ReplaceOptions) error {
	file, err := createTemporary(path, options)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err == nil && !options.NoSync {
		err = file.Sync()
	}
	err = errors.Join(err, file.Close())
	if err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		_ = os.Remove(file.Name())
		return err
	}
	if options.NoSync {
		return nil
	}
	return SyncFolder(filepath.Dir(path))
}

func createTemporary(path string, options ReplaceOptions) (*os.File, error) {
	if options.SoleWriter {
		return os.OpenFile(path+".partial", os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	}
	return os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
}
