package worker

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sort"
	"time"
)

// An upload reads its content several times, and in parallel parts. So a tar archive is computed from its files on
// each read, and needs no room on the worker's disk.

const (
	// tarBlock is the size to which a tar archive pads each file. Two blocks of zeros end the archive.
	tarBlock   = 512
	tarTrailer = 2 * tarBlock
)

// archive is the tar archive of some files in a directory. They must not change while it is read.
type archive struct {
	directory string
	members   []member
}

// member is a file of an archive. Its header begins at the offset start, and its content at the offset content. Zeros
// follow up to the offset end.
type member struct {
	name                string
	size, mode          int64
	modified            time.Time
	start, content, end int64
}

// newArchive returns the tar archive of the named regular files in a directory. There must be at least one.
func newArchive(directory string, names []string) (*io.SectionReader, error) {
	a := &archive{directory: directory}
	var offset int64
	for _, name := range names {
		info, err := os.Stat(filepath.Join(directory, name))
		if err != nil {
			return nil, err
		}
		m := member{name: name, size: info.Size(), mode: int64(info.Mode().Perm()), modified: info.ModTime(), start: offset}
		header, err := m.header()
		if err != nil {
			return nil, err
		}
		blocks := (m.size + tarBlock - 1) / tarBlock
		m.content = m.start + int64(len(header))
		m.end = m.content + blocks*tarBlock
		a.members = append(a.members, m)
		offset = m.end
	}
	last := &a.members[len(a.members)-1]
	last.end += tarTrailer
	return io.NewSectionReader(a, 0, last.end), nil
}

func (m *member) header() ([]byte, error) {
	var encoded bytes.Buffer
	// The writer would round the time up, and tar warns of a time in the future.
	header := &tar.Header{Name: m.name, Size: m.size, Mode: m.mode, ModTime: m.modified.Truncate(time.Second)}
	err := tar.NewWriter(&encoded).WriteHeader(header)
	return encoded.Bytes(), err
}

// ReadAt implements io.ReaderAt, for a range inside the archive.
func (a *archive) ReadAt(p []byte, offset int64) (int, error) {
	for done := 0; done < len(p); {
		at := offset + int64(done)
		i := sort.Search(len(a.members), func(i int) bool { return a.members[i].end > at })
		n, err := a.readPiece(&a.members[i], p[done:], at)
		if err != nil {
			return done, err
		}
		done += n
	}
	return len(p), nil
}

// readPiece reads from an offset in the archive to the end of the member's header, content or padding.
func (a *archive) readPiece(m *member, p []byte, at int64) (int, error) {
	upTo := func(end int64) []byte { return p[:min(int64(len(p)), end-at)] }
	switch {
	case at < m.content:
		header, err := m.header()
		if err != nil {
			return 0, err
		}
		return copy(p, header[at-m.start:]), nil
	case at < m.content+m.size:
		return readFileAt(filepath.Join(a.directory, m.name), upTo(m.content+m.size), at-m.content)
	default:
		padding := upTo(m.end)
		clear(padding)
		return len(padding), nil
	}
}

func readFileAt(name string, p []byte, offset int64) (int, error) {
	file, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	n, err := file.ReadAt(p, offset)
	if err == io.EOF {
		return n, fmt.Errorf("%w: %s has become shorter", errDamaged, name)
	}
	return n, err
}
