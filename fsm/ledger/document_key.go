package ledger

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// PutDocumentKey stores a new key for signing documents, with its private part encrypted. It is refused
// unless DocumentKeyWanted reports true.
var PutDocumentKey = command.Essential(command.Define(&Commands, "ledger.put_document_key", command.Internal, putDocumentKey))

// RotateDocumentKey requests a new signing key. The leader generates it, because the state machine has no
// access to randomness or to unencrypted keys.
var RotateDocumentKey = command.WhenRefused(
	command.Essential(command.Define(&Commands, "ledger.rotate_document_key", mayRotateDocumentKey, rotateDocumentKey)), rotationRefused)

// DocumentKeys lists the current and former public keys. It requires no permission.
var DocumentKeys = command.DefineQuery(&Commands, "ledger.document_keys", command.Public[*pb.DocumentKeysRequest], listDocumentKeys)

// MaxDocumentKeys limits the signing keys over a cluster's lifetime. Keys are never deleted, so that old
// signatures can always be verified.
const MaxDocumentKeys = 64

// DocumentKey is a key pair for signing documents. Only the newest one is used to sign.
type DocumentKey struct {
	ID command.ID
	// Verifier is the public key, in the format of a verifier key of a signed note.
	Verifier string
	// Sealed is the private key, encrypted with the root key whose id is RootKey.
	Sealed  []byte
	RootKey string
	// Created is the log time in nanoseconds since 1970.
	Created int64
	// Revoked is set if the key was reported as stolen. Since format 10.
	Revoked bool
}

func (k *DocumentKey) fields(f kv.Fields) kv.Fields {
	f = f.With(k.ID.Fields).Text(&k.Verifier).Bytes(&k.Sealed).Text(&k.RootKey).Int(&k.Created)
	if f.End(!k.Revoked) {
		return f
	}
	return f.Bool(&k.Revoked)
}

// documentKeys holds the signing keys, oldest first.
var documentKeys = kv.NewTable(&Schema, "ledger/document_key", (*DocumentKey).fields,
	func(k DocumentKey) command.ID { return k.ID }, kv.Resident)

// rotations has at most one row: the id of the latest request for a new key.
var rotations = kv.NewTable(&Schema, "ledger/document_key_rotation", (*command.ID).Fields,
	func(command.ID) kv.StringKey { return theRotation }, kv.Resident)

const theRotation = kv.StringKey("last")

// DocumentKeyWanted reports whether the leader should generate a key: there is none, the newest one is
// revoked, or a rotation was requested after it was created.
func DocumentKeyWanted(r kv.Reader) bool {
	newest, ok := CurrentDocumentKey(r)
	asked, _ := rotations.Get(r, theRotation)
	return !ok || newest.Revoked || newest.ID.Before(asked)
}

// mayRotateDocumentKey requires Admin on the root, because the key signs for the whole cluster.
func mayRotateDocumentKey(kv.Reader, *pb.RotateDocumentKeyRequest) ([]command.Need, error) {
	return needs(command.Admin, path.Root), nil
}

func rotateDocumentKey(tx *command.Tx, req *pb.RotateDocumentKeyRequest) (*pb.RotateDocumentKeyResponse, error) {
	if count := len(Verifiers(tx)); count >= MaxDocumentKeys {
		return nil, tooManyDocumentKeys(count)
	}
	rotations.Put(tx.Tx, tx.NewID())
	if req.Stolen {
		// All keys are encrypted and backed up alike, so whoever has one may have the earlier ones.
		revokeDocumentKeys(tx, Verifiers(tx))
	}
	tx.Note(noteRotation(req))
	return &pb.RotateDocumentKeyResponse{Index: tx.Index}, nil
}

func revokeDocumentKeys(tx *command.Tx, verifiers []string) {
	for _, k := range slices.Collect(documentKeys.All(tx)) {
		if !k.Revoked && slices.Contains(verifiers, k.Verifier) {
			k.Revoked = true
			documentKeys.Put(tx.Tx, k)
		}
	}
}

func noteRotation(req *pb.RotateDocumentKeyRequest) *command.Note {
	if req.Stolen {
		return &command.Note{What: "sign documents with another key, and revoke all earlier keys"}
	}
	return &command.Note{What: "sign documents with another key"}
}

func rotationRefused(tx *command.Tx, req *pb.RotateDocumentKeyRequest, refusal *fault.Fault) *fault.Fault {
	tx.Note(noteRotation(req))
	return refusal
}

func tooManyDocumentKeys(count int) error {
	return fault.Exhausted.New("cannot add a document key: the limit of %d has been reached, and old keys are kept to verify the documents that they signed", count)
}

func putDocumentKey(tx *command.Tx, req *statev1.PutDocumentKeyRequest) (*statev1.PutDocumentKeyResponse, error) {
	all := Verifiers(tx)
	switch {
	case slices.Contains(all, req.Verifier):
		return nil, fault.Exists.New("document key %s already exists", req.Verifier)
	case len(all) >= MaxDocumentKeys:
		return nil, tooManyDocumentKeys(len(all))
	case !DocumentKeyWanted(tx): // another leader has already stored a new key
		return nil, fault.Conflict.New("cannot add a document key: document key %s is still in use, and no rotation was requested", all[len(all)-1])
	}
	documentKeys.Put(tx.Tx, DocumentKey{
		ID: tx.NewID(), Verifier: req.Verifier, Sealed: req.Sealed, RootKey: req.RootKey, Created: tx.Time,
	})
	tx.Note(&command.Note{What: "sign documents with the key " + req.Verifier})
	return &statev1.PutDocumentKeyResponse{}, nil
}

// CurrentDocumentKey returns the current signing key, or false if there is none yet.
func CurrentDocumentKey(r kv.Reader) (newest DocumentKey, ok bool) {
	for k := range documentKeys.All(r) {
		newest, ok = k, true
	}
	return newest, ok
}

func listDocumentKeys(v *command.ReadView, _ *pb.DocumentKeysRequest) (*pb.DocumentKeysResponse, error) {
	res := &pb.DocumentKeysResponse{}
	all := slices.Collect(documentKeys.All(v))
	for i, k := range all {
		described := &pb.DocumentKey{Verifier: k.Verifier, CreatedUnixNanos: k.Created}
		if i+1 < len(all) {
			described.UntilUnixNanos = all[i+1].Created
		} else {
			described.Current = !k.Revoked
		}
		if k.Revoked {
			res.Revoked = append(res.Revoked, described)
		} else {
			res.Keys = append(res.Keys, described)
		}
	}
	return res, nil
}

// ValidVerifiers returns the public keys that are not revoked, oldest first.
func ValidVerifiers(r kv.Reader) (valid []string) {
	for k := range documentKeys.All(r) {
		if !k.Revoked {
			valid = append(valid, k.Verifier)
		}
	}
	return valid
}

// Verifiers returns all public keys, including the revoked ones, oldest first.
func Verifiers(r kv.Reader) (all []string) {
	for k := range documentKeys.All(r) {
		all = append(all, k.Verifier)
	}
	return all
}
