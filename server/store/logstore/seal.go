package logstore

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"
)

const checksumSize = 4

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum covers the fields that determine the state: index, term, type and data. It omits AppendedAt, which
// Raft keeps for information only.
func checksum(log *raft.Log) uint32 {
	var head [17]byte
	binary.BigEndian.PutUint64(head[0:], log.Index)
	binary.BigEndian.PutUint64(head[8:], log.Term)
	head[16] = byte(log.Type)
	return crc32.Update(crc32.Checksum(head[:], castagnoli), castagnoli, log.Data)
}

// seal returns copies of the logs with their checksums in Extensions, and the total size of their data.
func seal(logs []*raft.Log) (sealed []*raft.Log, bytes int, err error) {
	copies := make([]raft.Log, len(logs))
	sums := make([]byte, len(logs)*checksumSize)
	sealed = make([]*raft.Log, len(logs))
	for i, log := range logs {
		if log.Index == 0 {
			return nil, 0, fmt.Errorf("cannot store log entry 0: indexes begin at 1")
		}
		if len(log.Extensions) != 0 {
			return nil, 0, fmt.Errorf("log entry %d has %d bytes of extensions, but must have none: the log store keeps its checksum there",
				log.Index, len(log.Extensions))
		}
		sum := sums[i*checksumSize : (i+1)*checksumSize : (i+1)*checksumSize]
		binary.BigEndian.PutUint32(sum, checksum(log))
		copies[i] = *log
		copies[i].Extensions = sum
		sealed[i] = &copies[i]
		bytes += len(log.Data)
	}
	return sealed, bytes, nil
}

// unseal verifies the entry that was read at the index, and removes its checksum.
func unseal(index uint64, log *raft.Log) error {
	if log.Index != index {
		return fmt.Errorf("log entry %d: found entry %d in its place: the disk or memory of this node is faulty", index, log.Index)
	}
	if len(log.Extensions) != checksumSize || binary.BigEndian.Uint32(log.Extensions) != checksum(log) {
		return fmt.Errorf("log entry %d: checksum does not match: the disk or memory of this node is faulty", index)
	}
	log.Extensions = nil
	return nil
}

// valueChecksum covers the key as well, to detect a value that is stored under the wrong key.
func valueChecksum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

func sealValue(key, value []byte) []byte {
	sealed := make([]byte, 0, len(value)+checksumSize)
	return binary.BigEndian.AppendUint32(append(sealed, value...), valueChecksum(key, value))
}

func unsealValue(key, sealed []byte) ([]byte, error) {
	size := len(sealed) - checksumSize
	if size < 0 || binary.BigEndian.Uint32(sealed[size:]) != valueChecksum(key, sealed[:size]) {
		return nil, fmt.Errorf("value of %q: checksum does not match: the disk or memory of this node is faulty", key)
	}
	return sealed[:size:size], nil
}
