package snapshotfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"acquired/server/shared/durable"
	"acquired/server/store/atrest"
)

// Extract creates dir, reads r to its end, and writes the archive's files into dir. On success, the files are verified,
// durable, and readable only by their owner. On failure, Extract removes dir. If dir already exists, Extract fails and
// leaves it untouched. A bad archive causes the same errors as in Inspect.
func Extract(r io.Reader, dir string) (Manifest, error) { return ExtractWithKey(r, dir, nil) }

// ExtractWithKey is like Extract, but encrypts the files with a disk key.
func ExtractWithKey(r io.Reader, dir string, key *atrest.Key) (Manifest, error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return Manifest{}, fmt.Errorf("snapshot: %w", err)
	}
	m, err := extract(r, dir, key)
	if err != nil {
		return Manifest{}, errors.Join(err, os.RemoveAll(dir))
	}
	return m, nil
}

func extract(r io.Reader, dir string, key *atrest.Key) (Manifest, error) {
	m, err := read(r, func(name string, content content) error {
		return writeFile(filepath.Join(dir, name), content, key)
	})
	if err != nil {
		return Manifest{}, err
	}
	if err := errors.Join(durable.SyncFolder(dir), durable.SyncFolder(filepath.Dir(dir))); err != nil {
		return Manifest{}, fmt.Errorf("snapshot: %w", err)
	}
	return m, nil
}

// writeFile makes a durable file that did not exist before.
func writeFile(name string, content content, key *atrest.Key) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	if err := content(atrest.NewWriter(file, key)); err != nil {
		return errors.Join(err, file.Close())
	}
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	return nil
}
