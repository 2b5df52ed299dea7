package logstore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"acquired/server/durable"
)

const (
	// The first segment of a log has so many bytes, and each next one twice as many up to the most.
	leastSegment = 256 << 10
	mostSegment  = 8 << 20

	spareFile = "spare"
)

// segment is a file of the log. Its name is the number of its first frame.
type segment struct {
	name string
	file *os.File
	size int64
	live int // entries in it that are not deleted
}

// fillSpare makes the file that becomes the next segment. Its blocks are written now, so that a sync
// of what is appended later changes no metadata.
func fillSpare(folder string, size int64) (*segment, error) {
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

// fill adds zeros until the segment has at least the size.
func (s *segment) fill(size int64) error {
	// Linux keeps each write as one piece, and later counts all of it for every entry in it.
	zeros := make([]byte, 16<<10)
	for size = (size + leastSegment - 1) / leastSegment * leastSegment; s.size < size; s.size += int64(len(zeros)) {
		if _, err := s.file.WriteAt(zeros, s.size); err != nil {
			return err
		}
	}
	return s.file.Sync()
}

// become gives the spare the name of its first frame.
func (s *segment) become(folder string, number uint64) error {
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

// write puts the frame at the offset. It does not sync it.
func (s *segment) write(frame []byte, offset int64) error {
	if _, err := s.file.WriteAt(frame, offset); err != nil {
		// A limit on the size of files ends a write in the middle of a sector, as no crash does.
		_, _ = s.file.WriteAt(make([]byte, len(frame)), offset)
		return err
	}
	return nil
}
