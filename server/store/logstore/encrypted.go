package logstore

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"acquired/server/store/atrest"
)

// entriesFrame builds a frame of sealed entries in the buffer, and encrypts them if there is a key. The caller
// completes it with endFrame.
func entriesFrame(buffer []byte, logs []*raft.Log, key *atrest.Key) []byte {
	if key == nil {
		frame := beginFrame(buffer, frameEntries)
		for _, log := range logs {
			frame = appendRecord(frame, log)
		}
		return frame
	}
	frame := atrest.AppendID(beginFrame(buffer, frameEncrypted), key)
	for _, log := range logs {
		frame = appendEncryptedRecord(frame, log, key)
	}
	return frame
}

// splitEntries returns the records in a frame's body and their key id, which is "" if they are not encrypted.
// ok is false if the frame holds no entries.
func splitEntries(body []byte) (records []byte, keyID string, ok bool) {
	kind, rest := body[0], body[1:]
	if kind == frameEncrypted && len(rest) >= atrest.IDBytes {
		return rest[atrest.IDBytes:], hex.EncodeToString(rest[:atrest.IDBytes]), true
	}
	return rest, "", kind == frameEntries
}

// appendEncryptedRecord appends the record of an entry with its data encrypted and its header authenticated.
// The checksum is encrypted with the data and is zero in the header, because in plain text it could confirm a
// guess of the data.
func appendEncryptedRecord(b []byte, log *raft.Log, key *atrest.Key) []byte {
	cipher := atrest.LogCipher(key, log.Index)
	size := checksumSize + len(log.Data) + cipher.Overhead()
	withoutData := *log
	withoutData.Extensions = make([]byte, checksumSize)
	withoutData.Data = nil
	b = appendRecord(slices.Grow(b, recordHeaderSize+size), &withoutData)
	head := b[len(b)-recordHeaderSize:]
	binary.BigEndian.PutUint32(head[recordHeaderSize-4:], uint32(size))

	// The content is encrypted in place, in the space that was reserved after the header.
	content := append(b[len(b):], log.Extensions...)
	content = append(content, log.Data...)
	cipher.Seal(content[:0], nil, content, head)
	return b[:len(b)+size]
}

// readRecord is like parseRecord, but decrypts the entry if there is a key.
func readRecord(b []byte, key *atrest.Key) (log raft.Log, size int, err error) {
	log, size, err = parseRecord(b)
	if err != nil || key == nil {
		return log, size, err
	}
	content, err := atrest.LogCipher(key, log.Index).Open(nil, nil, log.Data, b[:recordHeaderSize])
	if err != nil || len(content) < checksumSize {
		return raft.Log{}, 0, fmt.Errorf("%w: the checksum of encrypted entry %d does not match", ErrDamaged, log.Index)
	}
	log.Extensions = content[:checksumSize:checksumSize]
	log.Data = slices.Clip(content[checksumSize:])
	return log, size, nil
}
