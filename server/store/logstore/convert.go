package logstore

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"acquired/server/store/atrest"
)

// KeyIDs returns the disk key id of each encrypted file of a log. It changes nothing, and skips files that it
// cannot read.
func KeyIDs(folder string) []string { return atrest.KeyIDs(folder, segmentKeyID) }

// segmentKeyID returns the key id of a segment, or "" if it is unencrypted or unreadable. It stops at the first
// frame with entries, because all frames of a segment have the same key.
func segmentKeyID(file *os.File) string {
	start := make([]byte, frameHeaderSize+1)
	for offset := int64(0); ; {
		_, err := file.ReadAt(start, offset)
		number, length, ok := parseHeader(start)
		if err != nil || !ok || start[frameHeaderSize] == frameEntries {
			return ""
		}
		frame, _ := io.ReadAll(io.NewSectionReader(file, offset, int64(length)))
		body, ok := parseFrame(frame, number)
		if !ok {
			return ""
		}
		if _, id, ok := splitEntries(body); ok {
			return id
		}
		offset += int64(length)
	}
}

// Convert rewrites the closed log in a folder with another disk key. A node calls it at startup.
func Convert(folder string, c *atrest.Conversion) error {
	converter := segmentConverter{Conversion: c, isNewest: true}
	return c.EachFile(folder, converter.convertFile)
}

// segmentConverter rewrites segments from the newest to the oldest, and holds one in memory at a time.
// They keep their names and frame numbers.
type segmentConverter struct {
	*atrest.Conversion
	isNewest              bool
	old, converted, frame []byte
}

func (c *segmentConverter) convertFile(path string, file vfs.File, size int64) error {
	number, err := strconv.ParseUint(filepath.Base(path), 16, 64)
	if err != nil {
		return nil // not a segment
	}
	if err := checkSegmentSize(size); err != nil {
		return err
	}
	c.old = slices.Grow(c.old[:0], int(size))[:size]
	if _, err := io.ReadFull(file, c.old); err != nil {
		return err
	}
	if err := c.convertFrames(number); err != nil {
		return err
	}
	c.isNewest = false
	newSize := max(len(c.old), (len(c.converted)+minSegmentSize-1)/minSegmentSize*minSegmentSize)
	c.converted = append(c.converted, make([]byte, newSize-len(c.converted))...)
	if bytes.Equal(c.converted, c.old) {
		return nil
	}
	// LimitReader makes the copy use small writes: see segment.fill.
	return c.Replace(path, io.LimitReader(bytes.NewReader(c.converted), int64(newSize)), nil)
}

// convertFrames converts the frames in c.old, starting with the given frame number, into c.converted. Like
// openSegments, it drops a torn frame at the end of the log. Corruption is an error, because new checksums
// would hide it.
func (c *segmentConverter) convertFrames(number uint64) error {
	c.converted = slices.Grow(c.converted[:0], len(c.old))
	offset := 0
	for ; ; number++ {
		body, ok := parseFrame(c.old[offset:], number)
		if !ok {
			break
		}
		frame, err := c.convertFrame(body)
		if err != nil {
			return err
		}
		c.frame = endFrame(frame, number)
		c.converted = append(c.converted, c.frame...)
		offset += frameHeaderSize + len(body) + 1
	}
	tornBytes, err := checkTail(c.old, offset, number)
	if tornBytes > 0 && !c.isNewest {
		return fmt.Errorf("%w: it is truncated", ErrDamaged)
	}
	return err
}

// convertFrame returns the replacement for the frame with this body. The caller completes it with endFrame.
func (c *segmentConverter) convertFrame(body []byte) ([]byte, error) {
	records, keyID, hasEntries := splitEntries(body)
	if !hasEntries || keyID == c.To.ID() {
		return append(beginFrame(c.frame, body[0]), body[1:]...), nil
	}
	key, err := atrest.Find(keyID, c.From...)
	if err != nil {
		return nil, err
	}
	var logs []*raft.Log
	for len(records) > 0 {
		log, size, err := readRecord(records, key)
		if err != nil {
			return nil, err
		}
		logs = append(logs, &log)
		records = records[size:]
	}
	return entriesFrame(c.frame, logs, c.To), nil
}
