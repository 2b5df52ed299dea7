package logstore

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"acquired/server/shared/durable"
	"acquired/server/store/atrest"
)

// openSegments opens the log in a folder by replaying all its frames. It erases a torn last frame. Any other
// mismatch is corruption, for which it returns an error and changes nothing.
func openSegments(folder string, key *atrest.Key) (_ *segments, err error) {
	l := &segments{folder: folder, key: key, locations: make(map[uint64]location)}
	defer func() {
		if err != nil {
			l.Close() // nothing was appended, so its error does not matter
		}
	}()
	files, err := os.ReadDir(folder) // sorted by name
	if err != nil {
		return nil, err
	}
	var content []byte
	tornBytes := 0
	for _, file := range files {
		number, err := strconv.ParseUint(file.Name(), 16, 64)
		if err != nil {
			continue
		}
		if len(l.files) > 0 && (tornBytes > 0 || number != l.number) {
			return nil, fmt.Errorf("%w: %s is truncated", ErrDamaged, l.writing().name)
		}
		content, err = l.loadSegment(number, content)
		if err == nil {
			tornBytes, err = l.replay(content)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name(), err)
		}
	}
	if len(l.files) == 0 {
		return nil, fmt.Errorf("%w: no log segment was found", ErrDamaged)
	}
	if tornBytes > 0 {
		if err := l.writing().write(make([]byte, tornBytes), l.offset); err != nil {
			return nil, err
		}
	}
	// A process that was killed may have written a frame without syncing it. The node is about to
	// tell others that it has the entries, so they must survive a power loss from now on.
	if err := errors.Join(syncData(l.writing().file), durable.SyncFolder(folder)); err != nil {
		return nil, err
	}
	return l, l.removeEmptySegments()
}

// loadSegment opens the segment whose first frame has the number, appends it to l.files, and returns its
// content. It reuses the memory of the content argument.
func (l *segments) loadSegment(number uint64, content []byte) ([]byte, error) {
	name := segmentName(number)
	file, err := os.OpenFile(filepath.Join(l.folder, name), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	s := &segment{name: name, file: file}
	l.files = append(l.files, s)
	l.number = number
	l.offset = 0
	if s.size, err = file.Seek(0, io.SeekEnd); err != nil {
		return nil, err
	}
	if err := checkSegmentSize(s.size); err != nil {
		return nil, err
	}
	content = slices.Grow(content[:0], int(s.size))[:s.size]
	_, err = file.ReadAt(content, 0)
	return content, err
}

func checkSegmentSize(size int64) error {
	if size == 0 || size%minSegmentSize != 0 {
		return fmt.Errorf("%w: its size, %d bytes, is not a multiple of %d", ErrDamaged, size, minSegmentSize)
	}
	return nil
}

// replay applies the frames in the content of the last segment. It returns the length of any torn frame that
// follows them.
func (l *segments) replay(content []byte) (tornBytes int, err error) {
	for {
		body, ok := parseFrame(content[l.offset:], l.number)
		if !ok {
			return checkTail(content, int(l.offset), l.number)
		}
		if err := l.apply(body); err != nil {
			return 0, err
		}
	}
}
