package bucket

import (
	"cmp"
	"fmt"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxFileKeys limits the number of file keys. All are kept, so that old copies of a folder store stay readable.
const maxFileKeys = 1000

// FileKey is a key that encrypts the files in folder stores.
type FileKey struct {
	// ID is random. Each file starts with the ID of its key.
	ID      uint64
	Created int64
	// Sealed is the key, encrypted with the root key RootKey.
	Sealed  []byte
	RootKey string
}

func (k *FileKey) fields(f kv.Fields) kv.Fields {
	return f.Uint(&k.ID).Int(&k.Created).Bytes(&k.Sealed).Text(&k.RootKey)
}

var fileKeys = kv.NewTable(&Schema, "bucket/key", (*FileKey).fields, func(k FileKey) kv.Uint64Key { return kv.Uint64Key(k.ID) }, kv.Resident)

// FileKeys returns all file keys, oldest first. The last one encrypts new files.
func FileKeys(r kv.Reader) []FileKey {
	return slices.SortedStableFunc(fileKeys.All(r), func(a, b FileKey) int { return cmp.Compare(a.Created, b.Created) })
}

// RecordKey adds a file key that the leader has generated.
var RecordKey = command.Since(3, command.Audited(command.Define(&Commands, "bucket.record_key",
	func(r kv.Reader, _ *statev1.RecordFileKeyRequest) ([]command.Need, error) { return adminNeeds(r), nil }, recordKey),
	func(*statev1.RecordFileKeyRequest) *command.Note { return storageNote("create a file encryption key") }))

func recordKey(tx *command.Tx, req *statev1.RecordFileKeyRequest) (*pb.RotateFileKeyResponse, error) {
	if err := checkRootKey(tx, req.RootKey); err != nil {
		return nil, err
	}
	k := FileKey{ID: req.Key.GetId(), Created: tx.Time, Sealed: req.Key.GetSealed(), RootKey: req.RootKey}
	all := FileKeys(tx)
	if len(all) >= maxFileKeys {
		return nil, fault.Exhausted.New("cannot add a file key: the cluster has reached the limit of %d file keys", maxFileKeys)
	}
	if len(all) > 0 { // the new key must sort last
		k.Created = max(k.Created, all[len(all)-1].Created+1)
	}
	fileKeys.Put(tx.Tx, k)
	return &pb.RotateFileKeyResponse{Index: tx.Index, Key: fmt.Sprintf("%016x", k.ID)}, nil
}

// ResealKeys stores the file keys encrypted with a new root key. It runs after identity.ReplaceRootKey, in the same
// log entry.
var ResealKeys = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "bucket.reseal_keys", command.Internal,
	func(tx *command.Tx, req *statev1.ResealFileKeysRequest) (*statev1.ResealFileKeysResponse, error) {
		if err := checkRootKey(tx, req.RootKey); err != nil {
			return nil, err
		}
		resealed := make(map[uint64][]byte, len(req.Keys))
		for _, k := range req.Keys {
			resealed[k.Id] = k.Sealed
		}
		resealKeys(tx, req.RootKey, resealed)
		return &statev1.ResealFileKeysResponse{}, nil
	}))))

// resealKeys replaces each key's ciphertext by the one in resealed. It deletes a key that has no replacement and
// was encrypted with another root key.
func resealKeys(tx *command.Tx, rootKey string, resealed map[uint64][]byte) {
	for _, k := range FileKeys(tx) {
		if sealed := resealed[k.ID]; len(sealed) > 0 {
			k.Sealed, k.RootKey = sealed, rootKey
			fileKeys.Put(tx.Tx, k)
		} else if k.RootKey != rootKey {
			fileKeys.Delete(tx.Tx, kv.Uint64Key(k.ID))
		}
	}
}

func checkRootKey(r kv.Reader, id string) error {
	if root, _ := identity.CurrentRootKey(r); root.ID != id {
		return fault.Conflict.New("the root key was replaced during this request: try again")
	}
	return nil
}
