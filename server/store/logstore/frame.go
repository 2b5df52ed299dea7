package logstore

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/hashicorp/raft"
)

// A frame is the unit that one write appends to a segment, atomically. Its layout is:
//
//	number     uint64, the previous frame's number plus one
//	size       uint32, of the body
//	checksum   uint32, of the body
//	checksum   uint32, of the preceding 16 bytes
//	body       the kind (1 byte) and its payload
//	frameEnd   1 byte, so that the last sector of a frame is never all zeros
//
// Segments are filled with zeros in advance. An invalid frame was therefore torn by a crash if one of
// its sectors is still zero, and is corrupt otherwise.
const (
	frameHeaderSize = 20
	frameEnd        = 0xff
	sectorSize      = 512 // the smallest unit that a disk writes

	// The kinds of frames, with their payloads.
	frameEntries   = 1 // records
	frameDelete    = 2 // the first and the last index to delete, uint64 each
	frameEncrypted = 3 // a disk key id, and records encrypted with that key: see encrypted.go

	// A record encodes one log entry as a header followed by the data. The header has the index (uint64),
	// term (uint64), type (1 byte), the time's seconds (int64) and nanoseconds (uint32), the entry's
	// checksum (uint32) and the size of the data (uint32).
	recordHeaderSize = 37
)

// randomFrameNumber returns the number for the first frame of a new log. It is unguessable, so a command cannot
// contain data that looks like a frame of this log. Its first byte is not zero, so that the first sector of a
// frame is never all zeros.
func randomFrameNumber() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return binary.BigEndian.Uint64(b[:])>>2 | 1<<61
}

// beginFrame starts a frame in the buffer, with space for the header. The caller appends the payload and then
// calls endFrame.
func beginFrame(buffer []byte, kind byte) []byte {
	return append(buffer[:0], append(make([]byte, frameHeaderSize), kind)...)
}

// endFrame fills in the frame's header and appends the end marker.
func endFrame(frame []byte, number uint64) []byte {
	body := frame[frameHeaderSize:]
	binary.BigEndian.PutUint64(frame, number)
	binary.BigEndian.PutUint32(frame[8:], uint32(len(body)))
	binary.BigEndian.PutUint32(frame[12:], crc32.Checksum(body, castagnoli))
	binary.BigEndian.PutUint32(frame[16:], crc32.Checksum(frame[:16], castagnoli))
	return append(frame, frameEnd)
}

// parseHeader returns the number and the total length of the frame at the start of data.
func parseHeader(data []byte) (number uint64, length int, ok bool) {
	if len(data) < frameHeaderSize || binary.BigEndian.Uint32(data[16:]) != crc32.Checksum(data[:16], castagnoli) {
		return 0, 0, false
	}
	length = frameHeaderSize + int(binary.BigEndian.Uint32(data[8:])) + 1
	return binary.BigEndian.Uint64(data), length, length > frameHeaderSize+1
}

// parseFrame returns the body of the frame at the start of data. ok is true only if the frame is intact and has
// the expected number.
func parseFrame(data []byte, number uint64) (body []byte, ok bool) {
	found, length, ok := parseHeader(data)
	if !ok || found != number || length > len(data) || data[length-1] != frameEnd {
		return nil, false
	}
	body = data[frameHeaderSize : length-1]
	return body, binary.BigEndian.Uint32(data[12:]) == crc32.Checksum(body, castagnoli)
}

// checkTail checks the rest of a segment after its last valid frame. offset and number are those that the next
// frame would have. The rest must be zeros or a torn frame, whose length it returns. Anything else is
// corruption.
func checkTail(segment []byte, offset int, number uint64) (tornBytes int, err error) {
	rest := bytes.TrimRight(segment[offset:], "\x00")
	if len(rest) > 0 && (hasLaterFrame(rest, number) || !isTorn(segment, offset)) {
		return 0, fmt.Errorf("%w: checksum does not match at byte %d", ErrDamaged, offset)
	}
	return len(rest), nil
}

// hasLaterFrame reports whether data contains the header of a frame that comes after the given number.
func hasLaterFrame(data []byte, number uint64) bool {
	for i := 0; i+frameHeaderSize <= len(data); i++ {
		candidate := binary.BigEndian.Uint64(data[i:])
		if candidate <= number || candidate-number > uint64(len(data)) {
			continue
		}
		if _, _, ok := parseHeader(data[i:]); ok {
			return true
		}
	}
	return false
}

// isTorn reports whether the frame at the offset has a sector that was never written.
func isTorn(segment []byte, offset int) bool {
	end := offset + frameHeaderSize
	if _, length, ok := parseHeader(segment[offset:]); ok {
		end = offset + length
	}
	for from := offset; from < min(end, len(segment)); {
		nextSector := (from/sectorSize + 1) * sectorSize
		to := min(nextSector, end, len(segment))
		if len(bytes.TrimRight(segment[from:to], "\x00")) == 0 {
			return true
		}
		from = to
	}
	return false
}

// appendRecord appends the record of a sealed entry to b.
func appendRecord(b []byte, log *raft.Log) []byte {
	b = binary.BigEndian.AppendUint64(b, log.Index)
	b = binary.BigEndian.AppendUint64(b, log.Term)
	b = append(b, byte(log.Type))
	b = binary.BigEndian.AppendUint64(b, uint64(log.AppendedAt.Unix()))
	b = binary.BigEndian.AppendUint32(b, uint32(log.AppendedAt.Nanosecond()))
	b = append(b, log.Extensions...) // the checksum
	b = binary.BigEndian.AppendUint32(b, uint32(len(log.Data)))
	return append(b, log.Data...)
}

// parseRecord decodes the record at the start of b, and returns the sealed entry and the record's size. The
// entry shares memory with b.
func parseRecord(b []byte) (log raft.Log, size int, err error) {
	if len(b) < recordHeaderSize {
		return log, 0, fmt.Errorf("%w: a record has only %d bytes", ErrDamaged, len(b))
	}
	size = recordHeaderSize + int(binary.BigEndian.Uint32(b[33:]))
	if size > len(b) {
		return log, 0, fmt.Errorf("%w: a record has %d bytes, but only %d remain", ErrDamaged, size, len(b))
	}
	seconds := int64(binary.BigEndian.Uint64(b[17:]))
	nanos := int64(binary.BigEndian.Uint32(b[25:]))
	return raft.Log{
		Index:      binary.BigEndian.Uint64(b),
		Term:       binary.BigEndian.Uint64(b[8:]),
		Type:       raft.LogType(b[16]),
		AppendedAt: time.Unix(seconds, nanos).UTC(),
		Extensions: b[29:33:33],
		Data:       b[recordHeaderSize:size:size],
	}, size, nil
}
