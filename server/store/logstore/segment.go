package logstore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"acquired/server/shared/durable"
)

const (
	// The first segment has the minimum size. Each new one is twice as large, up to the maximum, unless a frame
	// needs more.
	minSegmentSize = 256 << 10
	maxSegmentSize = 8 << 20

	spareFile = "spare"
)

// segment is a file of the log. Its name is the number of its first frame.
type segment struct {
	name string
	file *os.File
	size int64
	live int // number of its entries that are not deleted or replaced
}

// createSpare creates the zero-filled file that will become the next segment. Its blocks are written in
// advance, so that syncing a later append changes no file system metadata.
func createSpare(folder string, size int64) (*segment, error) {
	file, err := os.OpenFile(filepath.Join(folder, spareFile), os.O_RDWR|os.O_CREATE|os.O_TRUNC, fileMode)
	if err != nil {
		return nil, err
	}
	s := &segment{name: spareFile, file: file}
	if err := s.fill(size); err != nil {
		return nil, errors.Join(err, s.remove(folder))
	}
	return s, nil
}

// fill appends zeros until the segment has at least the given size, and syncs it.
func (s *segment) fill(size int64) error {
	// Use small writes. Linux caches each write as one unit, and accounts for the whole unit whenever an
	// entry is later written into it.
	zeros := make([]byte, 16<<10)
	size = (size + minSegmentSize - 1) / minSegmentSize * minSegmentSize
	for s.size < size {
		if _, err := s.file.WriteAt(zeros, s.size); err != nil {
			return err
		}
		s.size += int64(len(zeros))
	}
	return s.file.Sync()
}

// activate turns the spare file into a segment, by renaming it after the number of its first frame.
func (s *segment) activate(folder string, number uint64) error {
	s.name = segmentName(number)
	if err := os.Rename(filepath.Join(folder, spareFile), filepath.Join(folder, s.name)); err != nil {
		return err
	}
	return durable.SyncFolder(folder)
}

func (s *segment) remove(folder string) error {
	return errors.Join(s.file.Close(), os.Remove(filepath.Join(folder, s.name)))
}

func segmentName(number uint64) string { return fmt.Sprintf("%016x", number) }

// write writes the frame at the offset, without syncing it.
func (s *segment) write(frame []byte, offset int64) error {
	if _, err := s.file.WriteAt(frame, offset); err != nil {
		// Erase the partial frame. Unlike a crash, a file size limit can stop a write in the middle of a
		// sector, which would look like corruption.
		_, _ = s.file.WriteAt(make([]byte, len(frame)), offset)
		return err
	}
	return nil
}
