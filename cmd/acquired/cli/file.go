package cli

import (
	"io/fs"
	"os"
	"path/filepath"

	"acquired/client/contextfile"
	"acquired/proto/fault"
	"acquired/server/shared/durable"
	"acquired/server/shared/textfile"
)

// MaxSecretSize is the size limit for secrets and configuration files, which normally have a few kilobytes.
const MaxSecretSize = 1 << 20

// ReadSecret reads and decodes a text file. It rejects a file that other users can read.
func ReadSecret(path string) ([]byte, error) {
	content, err := ReadSecretBytes(path)
	if err != nil {
		return nil, err
	}
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, Usage("read %s: %w", path, err)
	}
	return text, nil
}

// ReadSecretBytes is like ReadSecret, but returns the raw bytes.
func ReadSecretBytes(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, &UsageError{err}
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, &UsageError{err}
	}
	if contextfile.IsExposed(info) {
		return nil, WithHint(Usage("%s holds a secret and others may read it (mode %04o)", path, info.Mode().Perm()),
			"chmod 600 %s", path)
	}
	return readBounded(file, path, MaxSecretSize)
}

// WriteSecret creates a file that only its owner can read. It fails if the file already exists.
func WriteSecret(path string, content []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return durable.Close(file, err)
}

// ReplaceFile atomically and durably writes a file that only its owner may read.
func ReplaceFile(path string, content []byte) error {
	return durable.ReplaceFile(path, content, durable.ReplaceOptions{})
}

// MakeFolder creates folder with the contents that fill writes, or changes nothing if that fails. The folder must
// be missing or empty. fill is called with a temporary directory, which is then moved into place.
func MakeFolder(folder string, fill func(folder string) error) error {
	entries, err := os.ReadDir(folder)
	switch {
	case err == nil && len(entries) > 0:
		return fault.Exists.New("%s exists and is not empty: remove it, or name another folder", folder)
	case err == nil:
		return fillFolder(folder, fill)
	case !os.IsNotExist(err):
		return &UsageError{err}
	}
	parent := filepath.Dir(filepath.Clean(folder))
	if err := MakeFolders(parent, 0o755); err != nil {
		return &UsageError{err}
	}
	staging, err := os.MkdirTemp(parent, "."+filepath.Base(folder)+".*")
	if err != nil {
		return &UsageError{err}
	}
	if err = fillAndSync(staging, fill); err == nil {
		err = os.Rename(staging, folder)
	}
	if err != nil {
		_ = os.RemoveAll(staging)
		return err
	}
	return durable.SyncFolder(parent)
}

// MakeFolders is a durable os.MkdirAll.
func MakeFolders(folder string, mode fs.FileMode) error {
	parent := filepath.Dir(filepath.Clean(folder))
	if _, err := os.Stat(folder); !os.IsNotExist(err) || parent == folder {
		return err
	}
	if err := MakeFolders(parent, mode); err != nil {
		return err
	}
	if err := os.MkdirAll(folder, mode); err != nil {
		return err
	}
	return durable.SyncFolder(parent)
}

// fillAndSync calls fill, which syncs its files, and then syncs the directories.
func fillAndSync(folder string, fill func(folder string) error) error {
	if err := fill(folder); err != nil {
		return err
	}
	return filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		return durable.SyncFolder(path)
	})
}

// fillFolder is MakeFolder for an existing, empty folder. The folder is filled rather than replaced, because it
// may be a mount point or the user's working directory.
func fillFolder(folder string, fill func(folder string) error) error {
	staging, err := os.MkdirTemp(folder, ".building.*")
	if err != nil {
		return &UsageError{err}
	}
	defer os.RemoveAll(staging)
	if err := fillAndSync(staging, fill); err != nil {
		return err
	}
	entries, err := os.ReadDir(staging)
	if err != nil {
		return err
	}
	for i, entry := range entries {
		if err := os.Rename(filepath.Join(staging, entry.Name()), filepath.Join(folder, entry.Name())); err != nil {
			for _, moved := range entries[:i] {
				_ = os.RemoveAll(filepath.Join(folder, moved.Name()))
			}
			return err
		}
	}
	return durable.SyncFolder(folder)
}
