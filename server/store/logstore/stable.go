package logstore

import (
	"encoding/binary"
	"fmt"

	"go.etcd.io/bbolt"
)

// Set stores the value and returns when it is on disk.
func (s *Store) Set(key, value []byte) error {
	if len(key) == 0 || len(key) > bbolt.MaxKeySize {
		return fmt.Errorf("set value: the key has %d bytes, but must have 1 to %d", len(key), bbolt.MaxKeySize)
	}
	return s.write(fmt.Sprintf("set %q", key), 0, 0, func() error {
		return s.values.Set(key, sealValue(key, value))
	})
}

// Get returns a key's value, or raftboltdb.ErrKeyNotFound. A corrupt value is fatal. The caller owns the
// result.
func (s *Store) Get(key []byte) ([]byte, error) {
	s.stopIfFailed()
	var sealed []byte
	err := guard(func() (err error) {
		sealed, err = s.values.Get(key)
		return err
	})
	if err != nil {
		return nil, s.checkFatal(fmt.Sprintf("read %q", key), err)
	}
	value, err := unsealValue(key, sealed)
	if err != nil {
		return nil, s.fail(err)
	}
	return value, nil
}

// SetUint64 stores a number: see Set.
func (s *Store) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 returns a number that SetUint64 stored: see Get.
func (s *Store) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("the stored value of %q is corrupt: it has %d bytes, but a number must have 8", key, len(value))
	}
	return binary.BigEndian.Uint64(value), nil
}
