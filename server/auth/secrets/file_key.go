package secrets

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"strconv"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// File keys encrypt the files in folder stores. They are sealed with the root key and do not derive from the seed,
// because replacing the seed must not make files unreadable.
const (
	purposeFileKey = "file key"
	fileKeyBytes   = 32
)

func fileKeyOwner(id uint64) string { return strconv.FormatUint(id, 16) }

// AddFileKey generates a key for encrypted folders, and calls propose with it while the root key cannot change.
func (k *Keyring) AddFileKey(propose func(*statev1.RecordFileKeyRequest) error) error {
	k.making.Lock()
	defer k.making.Unlock()
	v := k.store.View(command.Caller{})
	root, err := k.RootKey(v)
	v.Close()
	if err != nil {
		return err
	}
	random := make([]byte, 8+fileKeyBytes)
	_, _ = rand.Read(random) // never fails
	key := &statev1.SealedFileKey{Id: binary.BigEndian.Uint64(random)}
	if key.Sealed, err = root.Seal(purposeFileKey, fileKeyOwner(key.Id), random[8:]); err != nil {
		return err
	}
	return propose(&statev1.RecordFileKeyRequest{Key: key, RootKey: root.ID()})
}

// FileKeys returns all file keys by id, and the id of the one for new files.
func (k *Keyring) FileKeys(v *command.ReadView) (keys map[uint64][]byte, current uint64, err error) {
	root, err := k.RootKey(v)
	if err != nil {
		return nil, 0, err
	}
	keys = make(map[uint64][]byte)
	for _, key := range bucket.FileKeys(v) {
		if keys[key.ID], err = root.Open(purposeFileKey, fileKeyOwner(key.ID), key.Sealed); err != nil {
			return nil, 0, fmt.Errorf("open file key %016x: %w", key.ID, err)
		}
		current = key.ID
	}
	if len(keys) == 0 {
		return nil, 0, fault.Conflict.New("the cluster has no key for encrypted folders: run `acquired drive store rotate-key`")
	}
	return keys, current, nil
}

// fileKeys re-encrypts the keys with the new root key. It omits keys that cannot be decrypted.
func (r *resealing) fileKeys(keys []bucket.FileKey) (resealed []*statev1.SealedFileKey) {
	for _, key := range keys {
		if sealed := r.one(purposeFileKey, fileKeyOwner(key.ID), key.Sealed); sealed != nil {
			resealed = append(resealed, &statev1.SealedFileKey{Id: key.ID, Sealed: sealed})
		}
	}
	return resealed
}
