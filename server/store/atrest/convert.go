package atrest

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// partialFile is the temporary file that Replace writes, and then renames over the original.
const partialFile = "converting.partial"

// A Conversion re-encrypts files with another key. It replaces one file at a time, and each file names its own
// key, so an interrupted conversion can be finished by running it again.
type Conversion struct {
	// Disk holds the files.
	Disk vfs.FS
	// From are the keys that files may have, and To is the key that they get.
	From []*Key
	To   *Key
	// Proceed is called before each file. Its error stops the conversion.
	Proceed func() error

	// Files and Bytes count what was written.
	Files, Bytes int64
}

// State converts the folder of a storage engine.
func (c *Conversion) State(folder string) error { return c.EachFile(folder, c.convertFile) }

func (c *Conversion) convertFile(path string, file vfs.File, _ int64) error {
	h, err := readHeader(file)
	if err != nil {
		return err
	}
	if h.keyID == c.To.ID() && !h.unwritten {
		return nil
	}
	content, err := h.content(file, c.From...)
	if err != nil {
		return err
	}
	return c.Replace(path, content, c.To)
}

// EachFile calls convert for the files of a folder that are not empty, in descending order of name.
// A missing folder has none.
func (c *Conversion) EachFile(folder string, convert func(path string, file vfs.File, size int64) error) error {
	err := c.Disk.Remove(filepath.Join(folder, partialFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	names, err := c.Disk.List(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	slices.Sort(names)
	for _, name := range slices.Backward(names) {
		if err := c.Proceed(); err != nil {
			return err
		}
		path := filepath.Join(folder, name)
		if err := c.visit(path, convert); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	// An earlier attempt may have been killed between a rename and its sync.
	return c.SyncFolder(folder)
}

func (c *Conversion) visit(path string, convert func(string, vfs.File, int64) error) error {
	info, err := c.Disk.Stat(path)
	if err != nil || info.IsDir() || info.Size() == 0 {
		return err
	}
	file, err := c.Disk.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return convert(path, file, info.Size())
}

// Replace atomically and durably replaces a file, and encrypts the content if there is a key.
func (c *Conversion) Replace(path string, content io.Reader, key *Key) error {
	folder := filepath.Dir(path)
	partial := filepath.Join(folder, partialFile)
	file, err := c.Disk.Create(partial, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	err = errors.Join(c.fill(file, content, key), file.Close())
	if err == nil {
		err = c.Disk.Rename(partial, path)
	}
	if err != nil {
		_ = c.Disk.Remove(partial) // frees a full disk; otherwise the next attempt does
		return err
	}
	c.Files++
	return c.SyncFolder(folder)
}

func (c *Conversion) fill(file vfs.File, content io.Reader, key *Key) error {
	// Pebble's file system leaves the mode to the umask.
	if osFile, ok := file.(interface{ Chmod(fs.FileMode) error }); ok {
		if err := osFile.Chmod(0o600); err != nil {
			return err
		}
	}
	size, err := io.Copy(NewWriter(file, key), content)
	if err != nil {
		return err
	}
	c.Bytes += size
	return file.Sync()
}

// SyncFolder makes the renames in a folder durable.
func (c *Conversion) SyncFolder(path string) error {
	folder, err := c.Disk.OpenDir(path)
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}

// KeyIDs returns the id that idOf finds in each file of a folder. It only reads, and skips what it
// cannot read: the node may be running, and opening the files reports damage.
func KeyIDs(folder string, idOf func(*os.File) string) (ids []string) {
	entries, _ := os.ReadDir(folder)
	for _, entry := range entries {
		// Closing Pebble's empty LOCK file would release a lock that this process holds on it.
		info, err := entry.Info()
		if err != nil || info.Size() == 0 || entry.Name() == partialFile {
			continue
		}
		file, err := os.Open(filepath.Join(folder, entry.Name()))
		if err != nil {
			continue
		}
		if id := idOf(file); id != "" {
			ids = append(ids, id)
		}
		file.Close()
	}
	return ids
}

// StateKeyIDs is KeyIDs for the folder of a storage engine.
func StateKeyIDs(folder string) []string {
	return KeyIDs(folder, func(file *os.File) string {
		h, _ := readHeader(file)
		return h.keyID
	})
}
