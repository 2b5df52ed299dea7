package atrest

import (
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// errAppendOnly refuses to rewrite part of a file, which would encrypt two contents with the same key stream.
var errAppendOnly = fmt.Errorf("an encrypted file can only be written once, sequentially, and then opened for reading: %w", errors.ErrUnsupported)

// NewFS returns a file system for Pebble that encrypts every file. Without a key, it returns disk.
func NewFS(disk vfs.FS, key *Key) vfs.FS {
	if key == nil {
		return disk
	}
	return encryptedFS{disk, key}
}

type encryptedFS struct {
	vfs.FS
	key *Key
}

func (e encryptedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := e.FS.Create(name, category)
	if err != nil {
		return nil, err
	}
	return writableFile{encryptedFile{file, e.key}, NewWriter(file, e.key)}, nil
}

func (e encryptedFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := e.FS.Open(name, options...)
	if err != nil {
		return nil, err
	}
	content, err := NewReader(file, e.key)
	if err != nil {
		file.Close() // it was only read
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return readableFile{encryptedFile{file, e.key}, content}, nil
}

func (encryptedFS) OpenReadWrite(string, vfs.DiskWriteCategory, ...vfs.OpenOption) (vfs.File, error) {
	return nil, errAppendOnly
}

func (e encryptedFS) ReuseForWrite(oldName, newName string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := e.Remove(oldName); err != nil {
		return nil, err
	}
	return e.Create(newName, category)
}

func (e encryptedFS) Stat(name string) (vfs.FileInfo, error) {
	info, err := e.FS.Stat(name)
	if err != nil {
		return nil, err
	}
	return contentInfo{info, e.key}, nil
}

func (e encryptedFS) Unwrap() vfs.FS { return e.FS }

type contentInfo struct {
	vfs.FileInfo
	key *Key
}

func (c contentInfo) Size() int64 { return ContentSize(c.FileInfo.Size(), c.key) }

// encryptedFile hides the header from sizes and offsets, and refuses access to the stored bytes.
type encryptedFile struct {
	vfs.File
	key *Key
}

func (encryptedFile) Read([]byte) (int, error)           { return 0, errAppendOnly }
func (encryptedFile) ReadAt([]byte, int64) (int, error)  { return 0, errAppendOnly }
func (encryptedFile) Write([]byte) (int, error)          { return 0, errAppendOnly }
func (encryptedFile) WriteAt([]byte, int64) (int, error) { return 0, errAppendOnly }

func (f encryptedFile) SyncTo(length int64) (bool, error) { return f.File.SyncTo(headerBytes + length) }

func (f encryptedFile) Prefetch(offset, length int64) error {
	return f.File.Prefetch(headerBytes+offset, length)
}

func (f encryptedFile) Preallocate(offset, length int64) error {
	return f.File.Preallocate(headerBytes+offset, length)
}

func (f encryptedFile) Stat() (vfs.FileInfo, error) {
	info, err := f.File.Stat()
	if err != nil {
		return nil, err
	}
	return contentInfo{info, f.key}, nil
}

type readableFile struct {
	encryptedFile
	content *io.SectionReader
}

func (f readableFile) Read(b []byte) (int, error) { return f.content.Read(b) }

func (f readableFile) ReadAt(b []byte, offset int64) (int, error) { return f.content.ReadAt(b, offset) }

type writableFile struct {
	encryptedFile
	content io.Writer
}

func (f writableFile) Write(b []byte) (int, error) { return f.content.Write(b) }
