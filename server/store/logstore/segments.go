package logstore

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"acquired/server/shared/durable"
	"acquired/server/store/atrest"
)

// segments is a log that is stored as a sequence of segment files. One goroutine writes at a time, and
// others may read concurrently.
type segments struct {
	folder string
	key    *atrest.Key   // encrypts all entries; nil if they are not encrypted
	number uint64        // the next frame's number
	offset int64         // the next frame's offset in the last segment
	frame  []byte        // the newest frame, whose memory is reused for the next one
	spare  chan *segment // delivers the next segment; nil unless one is being prepared
	// recordNewest, if set, is called after the first write to each segment.
	recordNewest func(name string) error
	beforeSync   func(file string, offset int64) error // see Config.BeforeSync

	mu          sync.RWMutex        // guards the fields below, which only the writer changes
	files       []*segment          // oldest first; empty after Close
	locations   map[uint64]location // by entry index
	first, last uint64              // the lowest and highest entry index, or zero
}

// location is the position of an entry's record on disk.
type location struct {
	segment *segment
	offset  int64
	size    int
}

// createSegments creates a new log in an empty folder.
func createSegments(folder string, key *atrest.Key) (*segments, error) {
	l := &segments{folder: folder, key: key, number: randomFrameNumber(), locations: make(map[uint64]location)}
	return l, l.addSegment(0)
}

func (l *segments) FirstIndex() (uint64, error) { return l.readIndex(&l.first) }
func (l *segments) LastIndex() (uint64, error)  { return l.readIndex(&l.last) }

func (l *segments) readIndex(index *uint64) (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if len(l.files) == 0 {
		return 0, errClosed
	}
	return *index, nil
}

func (l *segments) GetLog(index uint64, log *raft.Log) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if len(l.files) == 0 {
		return errClosed
	}
	loc, ok := l.locations[index]
	if !ok {
		return raft.ErrLogNotFound
	}
	record := make([]byte, loc.size)
	if _, err := loc.segment.file.ReadAt(record, loc.offset); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	found, _, err := readRecord(record, l.key)
	if err != nil {
		return err
	}
	*log = found
	return nil
}

// StoreLogs stores sealed entries.
func (l *segments) StoreLogs(logs []*raft.Log) error { return l.appendFrame(l.frameOf(logs)) }

// storeLogsEarly is like StoreLogs, but makes the entries readable before the sync, and then calls readable.
func (l *segments) storeLogsEarly(logs []*raft.Log, readable func()) error {
	if err := l.writeFrame(l.frameOf(logs)); err != nil {
		return err
	}
	offset := l.offset
	if err := l.publishFrame(); err != nil {
		return err
	}
	readable()
	return l.syncFrame(offset)
}

func (l *segments) frameOf(logs []*raft.Log) []byte { return entriesFrame(l.frame, logs, l.key) }

// DeleteRange appends a deletion frame, and then removes the segments that are no longer needed.
func (l *segments) DeleteRange(min, max uint64) error {
	frame := beginFrame(l.frame, frameDelete)
	frame = binary.BigEndian.AppendUint64(frame, min)
	frame = binary.BigEndian.AppendUint64(frame, max)
	if err := l.appendFrame(frame); err != nil {
		return err
	}
	return l.removeEmptySegments()
}

// appendFrame completes a frame, writes and syncs it, and then applies it.
func (l *segments) appendFrame(frame []byte) error {
	if err := l.writeFrame(frame); err != nil {
		return err
	}
	if err := l.syncFrame(l.offset); err != nil {
		return err
	}
	return l.publishFrame()
}

// writeFrame completes the frame, keeps it in l.frame, and writes it at l.offset.
func (l *segments) writeFrame(frame []byte) error {
	if len(l.files) == 0 {
		return errClosed
	}
	frame = endFrame(frame, l.number)
	l.frame = frame
	size := int64(len(frame))
	if l.offset+size > l.writing().size {
		if err := l.addSegment(size); err != nil {
			return err
		}
	}
	return l.writing().write(frame, l.offset)
}

// syncFrame makes the newest frame, which begins at the offset, durable.
func (l *segments) syncFrame(offset int64) error {
	last := l.writing()
	if l.beforeSync != nil {
		if err := l.beforeSync(filepath.Join(l.folder, last.name), offset); err != nil {
			return err
		}
	}
	if err := syncData(last.file); err != nil {
		return err
	}
	if offset == 0 && l.recordNewest != nil {
		return l.recordNewest(last.name)
	}
	return nil
}

// publishFrame lets readers see the effect of the newest frame.
func (l *segments) publishFrame() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.apply(l.frame[frameHeaderSize : len(l.frame)-1]); err != nil {
		return err
	}
	if l.spare == nil && l.offset > l.writing().size/2 {
		l.prepareSpare()
	}
	return nil
}

// wasWritten reports whether the log has any frame.
func (l *segments) wasWritten() bool { return l.offset > 0 || len(l.files) > 1 }

// writing returns the last segment, to which frames are appended.
func (l *segments) writing() *segment { return l.files[len(l.files)-1] }

// apply updates the in-memory index from the body of the next frame, and advances l.offset and l.number past
// that frame.
func (l *segments) apply(body []byte) error {
	rest, keyID, hasEntries := splitEntries(body)
	switch {
	case hasEntries && keyID != l.key.ID():
		return fmt.Errorf("the log is encrypted with a different key: its disk key is %s, not %s", cmp.Or(keyID, "none"), cmp.Or(l.key.ID(), "none"))
	case hasEntries:
		offset := l.offset + frameHeaderSize + int64(len(body)-len(rest))
		for len(rest) > 0 {
			log, size, err := parseRecord(rest)
			if err != nil {
				return err
			}
			l.addLocation(log.Index, location{segment: l.writing(), offset: offset, size: size})
			offset += int64(size)
			rest = rest[size:]
		}
	case body[0] == frameDelete && len(rest) == 16:
		l.removeLocations(binary.BigEndian.Uint64(rest), binary.BigEndian.Uint64(rest[8:]))
	default:
		return fmt.Errorf("%w: a frame of kind %d has %d bytes", ErrDamaged, body[0], len(body))
	}
	l.offset += frameHeaderSize + int64(len(body)) + 1
	l.number++
	return nil
}

// addLocation records where an entry is stored, replacing any earlier entry with its index.
func (l *segments) addLocation(index uint64, loc location) {
	if old, ok := l.locations[index]; ok {
		old.segment.live--
	}
	if len(l.locations) == 0 || index < l.first {
		l.first = index
	}
	loc.segment.live++
	l.locations[index] = loc
	l.last = max(l.last, index)
}

// lastIndexBeyond implements Store.LastIndexBeyond.
func (l *segments) lastIndexBeyond(bytes uint64) uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	var size, excess uint64
	for _, file := range slices.Backward(l.files) {
		size += uint64(file.size)
		if size > bytes {
			excess += uint64(file.live)
		}
	}
	if excess == 0 {
		return 0
	}
	return l.first + excess - 1
}

// removeOldest is the fast path of removeLocations, for a prefix of a log without gaps. It does not visit the
// other entries, of which a node can keep millions.
func (l *segments) removeOldest(to uint64) {
	for ; l.first <= to; l.first++ {
		l.locations[l.first].segment.live--
		delete(l.locations, l.first)
	}
}

// removeLocations removes a range of entries, inclusive, from the in-memory index.
func (l *segments) removeLocations(from, to uint64) {
	hasNoGaps := l.last-l.first+1 == uint64(len(l.locations))
	if hasNoGaps && from <= l.first && to < l.last {
		l.removeOldest(to)
		return
	}
	l.first, l.last = 0, 0
	maps.DeleteFunc(l.locations, func(index uint64, loc location) bool {
		if from <= index && index <= to {
			loc.segment.live--
			return true
		}
		if l.first == 0 || index < l.first {
			l.first = index
		}
		l.last = max(l.last, index)
		return false
	})
}

// removeEmptySegments deletes the oldest segments while they have no live entries. It makes each deletion
// durable before the next, because a log with a missing segment in the middle would be corrupt.
func (l *segments) removeEmptySegments() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.files) > 1 && l.files[0].live == 0 {
		old := l.files[0]
		l.files = l.files[1:]
		if err := errors.Join(old.remove(l.folder), durable.SyncFolder(l.folder)); err != nil {
			return err
		}
	}
	return nil
}

// prepareSpare creates the next segment in the background. If that fails, addSegment tries again.
func (l *segments) prepareSpare() {
	size := l.nextSize()
	spare := make(chan *segment, 1)
	l.spare = spare
	go func() {
		s, _ := createSpare(l.folder, size)
		spare <- s
	}()
}

func (l *segments) nextSize() int64 {
	if len(l.files) == 0 {
		return minSegmentSize
	}
	return min(2*l.writing().size, maxSegmentSize)
}

// takeSpare waits for the spare segment. It returns nil if none was being prepared, or if that failed.
func (l *segments) takeSpare() *segment {
	if l.spare == nil {
		return nil
	}
	spare := <-l.spare
	l.spare = nil
	return spare
}

// addSegment starts a new last segment of at least the given size. It uses the spare if there is one.
func (l *segments) addSegment(size int64) (err error) {
	s := l.takeSpare()
	if s == nil {
		s, err = createSpare(l.folder, max(size, l.nextSize()))
	} else if s.size < size {
		err = s.fill(size)
	}
	if err != nil {
		return err
	}
	if err := s.activate(l.folder, l.number); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.offset == 0 && len(l.files) > 0 { // the last segment was empty, so s has replaced its file
		if err := l.writing().file.Close(); err != nil {
			return err
		}
		l.files = l.files[:len(l.files)-1]
	}
	l.files = append(l.files, s)
	l.offset = 0
	return nil
}

// Close closes the files. It may be called more than once.
func (l *segments) Close() error {
	spare := l.takeSpare()
	l.mu.Lock()
	defer l.mu.Unlock()
	files := l.files
	if spare != nil {
		files = append(files, spare)
	}
	l.files = nil
	var errs []error
	for _, s := range files {
		errs = append(errs, s.file.Close())
	}
	return errors.Join(errs...)
}
