// Package snapshotfile packs a folder of replicated state into one stream, and unpacks it. Backups are such
// streams. A follower that is too far behind also gets one.
//
// An archive is a plain tar file: manifest.json, the files of the folder sorted by name, and
// SHA256SUMS, which covers all of them. "tar tf" lists it, and "sha256sum -c SHA256SUMS" checks
// what "tar xf" wrote.
//
// Each tar member (file) has only one valid encoding, and the reader accepts no other. So every byte of the
// stream is covered by a checksum or compared with the only valid value.
package snapshotfile

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"acquired/server/store/atrest"
)

const (
	blockBytes = 512            // tar pads every member to a multiple of it
	endBytes   = 2 * blockBytes // and ends with two blocks of zeros
)

// sumBytes is the length of a line of SHA256SUMS.
func sumBytes(name string) int64 {
	return int64(hex.EncodedLen(sha256.Size) + len("  ") + len(name) + len("\n"))
}

// memberBytes returns the space that a file of the given size takes in the archive, with its header and padding.
func memberBytes(size int64) int64 { return blockBytes + size + padding(size) }

// padding returns the number of zero bytes that round size up to a whole block.
func padding(size int64) int64 { return -size & (blockBytes - 1) }

// Size returns the exact length of the stream that Write writes for m. It returns fault.Invalid if Write would refuse
// the manifest.
func Size(m Manifest) (int64, error) {
	encoded, err := m.encode()
	if err != nil {
		return 0, err
	}
	total := memberBytes(int64(len(encoded))) + endBytes
	sums := sumBytes(manifestName)
	for _, f := range m.Files {
		total += memberBytes(f.Size)
		sums += sumBytes(f.Name)
	}
	return total + memberBytes(sums), nil
}

// Write writes the files of dir as an archive. m.Files must equal the result of Files(dir), and nothing may write to
// the folder during the call. If either rule is broken, or the manifest has a value out of bounds, Write returns
// fault.Invalid. Part of the stream may already have been written.
func Write(w io.Writer, m Manifest, dir string) error { return WriteWithKey(w, m, dir, nil) }

// WriteWithKey is Write for a folder that has a disk key. The archive is not encrypted.
func WriteWithKey(w io.Writer, m Manifest, dir string, key *atrest.Key) error {
	encoded, err := m.encode()
	if err != nil {
		return err
	}
	files, err := FilesWithKey(dir, key)
	if err != nil {
		return err
	}
	if !slices.Equal(files, m.Files) {
		return invalid("the files in folder %s do not match the manifest", dir)
	}
	out := writer{tar: tar.NewWriter(w), time: m.time()}
	if err := out.add(manifestName, int64(len(encoded)), bytes.NewReader(encoded)); err != nil {
		return err
	}
	for _, f := range m.Files {
		if err := out.addFile(dir, f, key); err != nil {
			return err
		}
	}
	return out.finish()
}

// writer writes members and remembers their checksums.
type writer struct {
	tar  *tar.Writer
	time time.Time
	sums sums
}

func (w *writer) addFile(dir string, f File, key *atrest.Key) error {
	file, err := os.Open(filepath.Join(dir, f.Name))
	if err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	defer file.Close()
	content, err := atrest.NewReader(file, key)
	if err != nil {
		return fmt.Errorf("snapshot: file %s: %w", f.Name, err)
	}
	return w.add(f.Name, f.Size, content)
}

func (w *writer) add(name string, size int64, content io.Reader) error {
	if err := w.tar.WriteHeader(header(name, size, w.time)); err != nil {
		return fmt.Errorf("snapshot: file %s: %w", name, err)
	}
	sum := sha256.New()
	n, err := io.Copy(io.MultiWriter(w.tar, sum), content)
	switch {
	case errors.Is(err, tar.ErrWriteTooLong), err == nil && n != size:
		return invalid("file %s changed while it was being read (it had %d bytes)", name, size)
	case err != nil:
		return fmt.Errorf("snapshot: file %s: %w", name, err)
	}
	w.sums.add(name, sum)
	return nil
}

func (w *writer) finish() error {
	lines := w.sums.lines
	if err := w.add(sumsName, int64(len(lines)), bytes.NewReader(lines)); err != nil {
		return err
	}
	if err := w.tar.Close(); err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	return nil
}

// header returns the tar header of a member. It depends only on the manifest, so a reader can reproduce it exactly.
func header(name string, size int64, modified time.Time) *tar.Header {
	return &tar.Header{
		Typeflag: tar.TypeReg,
		Name:     name,
		Size:     size,
		Mode:     0o600,
		ModTime:  modified,
		Format:   tar.FormatUSTAR,
	}
}

// time returns the manifest's time in whole seconds, which is the precision of a tar header.
func (m Manifest) time() time.Time { return time.Unix(m.UnixNanos/int64(time.Second), 0) }

// sums is the content of SHA256SUMS, as sha256sum writes it.
type sums struct{ lines []byte }

func (s *sums) add(name string, sum hash.Hash) {
	s.lines = fmt.Appendf(s.lines, "%x  %s\n", sum.Sum(nil), name)
}
