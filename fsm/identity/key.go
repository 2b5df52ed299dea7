package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// PutRootKey stores the cluster's first root key. It fails if there already is one: see ReplaceRootKey.
var PutRootKey = command.Essential(command.Routine(command.Define(&Commands, "identity.put_root_key", command.Internal, putRootKey)))

// PutSigningKey adds a key for signing credentials. A node has already encrypted its private key.
var PutSigningKey = command.Essential(command.Routine(command.Define(&Commands, "identity.put_signing_key", command.Internal, putSigningKey)))

// RevokeSigningKey immediately revokes a signing key, and with it every credential that it signed.
var RevokeSigningKey = command.Audited(command.Essential(command.Define(&Commands, "identity.revoke_signing_key", mayRevokeSigningKey, revokeSigningKey)), noteRevokeSigningKey)

// SigningKeys lists the unexpired signing keys and their states.
var SigningKeys = command.DefineQuery(&Commands, "identity.signing_keys", maySeeSigningKeys, listSigningKeys)

// RootKey is the key that seals (encrypts) the secrets in the state. It is itself stored encrypted with a
// key-encryption key, which never enters the log.
type RootKey struct {
	ID               string
	KeyEncryptionKey string // the id of the key that decrypts Wrapped
	Wrapped          []byte // the encrypted root key
}

func (k *RootKey) fields(f kv.Fields) kv.Fields {
	return f.Text(&k.ID, &k.KeyEncryptionKey).Bytes(&k.Wrapped)
}

var rootKeys = kv.NewTable(&Schema, "identity/root_key", (*RootKey).fields,
	func(k RootKey) kv.StringKey { return kv.StringKey(k.ID) }, kv.Resident)

// A SigningKey signs credentials from the time Active until a newer key becomes active. Its signatures are
// accepted until Expires. All times are log times, in nanoseconds since 1970.
type SigningKey struct {
	ID     string
	Public []byte
	// Sealed is the private key, encrypted with the root key whose id is RootKey. It is empty if a restore
	// or a rotation of the root key could not carry it over.
	Sealed                   []byte
	RootKey                  string
	Created, Active, Expires int64
	Revoked                  bool
}

func (k *SigningKey) fields(f kv.Fields) kv.Fields {
	f = f.Text(&k.ID).Bytes(&k.Public).Bytes(&k.Sealed).Text(&k.RootKey).Int(&k.Created, &k.Active, &k.Expires)
	return f.Bool(&k.Revoked)
}

var signingKeys = kv.NewTable(&Schema, "identity/signing_key", (*SigningKey).fields,
	func(k SigningKey) kv.StringKey { return kv.StringKey(k.ID) }, kv.Resident)

// MaxSigningKeys is the maximum number of unexpired signing keys. Expired ones are deleted when a key is added.
const MaxSigningKeys = 64

func putRootKey(tx *command.Tx, req *statev1.PutRootKeyRequest) (*statev1.PutRootKeyResponse, error) {
	for k := range rootKeys.All(tx) {
		return nil, fault.Exists.New("the cluster already has a root key, %s", k.ID)
	}
	rootKeys.Put(tx.Tx, RootKey{ID: req.Id, KeyEncryptionKey: req.KeyEncryptionKey, Wrapped: req.Wrapped})
	return &statev1.PutRootKeyResponse{}, nil
}

// CurrentRootKey returns the root key, or false if the cluster has none yet.
func CurrentRootKey(r kv.Reader) (k RootKey, ok bool) {
	for k := range rootKeys.All(r) {
		return k, true
	}
	return RootKey{}, false
}

func putSigningKey(tx *command.Tx, req *statev1.PutSigningKeyRequest) (*statev1.PutSigningKeyResponse, error) {
	if _, ok := signingKeys.Get(tx, kv.StringKey(req.Id)); ok {
		return nil, fault.Exists.New("signing key %s already exists", req.Id)
	}
	var expired []string
	remaining := 0
	for k := range signingKeys.All(tx) {
		if k.Expires <= tx.Time {
			expired = append(expired, k.ID)
			continue
		}
		remaining++
	}
	for _, id := range expired {
		signingKeys.Delete(tx.Tx, kv.StringKey(id))
	}
	if remaining >= MaxSigningKeys {
		return nil, fault.Exhausted.New("the limit of %d signing keys has been reached", remaining)
	}
	signingKeys.Put(tx.Tx, SigningKey{
		ID: req.Id, Public: req.Public, Sealed: req.Sealed, RootKey: req.RootKey,
		Created: tx.Time, Active: req.ActiveUnixNanos, Expires: req.ExpiresUnixNanos,
	})
	return &statev1.PutSigningKeyResponse{}, nil
}

func mayRevokeSigningKey(_ kv.Reader, req *pb.RevokeSigningKeyRequest) ([]command.Need, error) {
	if len(req.Id) < 1 || len(req.Id) > 64 {
		return nil, fault.Invalid.New("the id of a signing key must be 1 to 64 bytes long, not %d", len(req.Id))
	}
	return []command.Need{{Operation: command.Admin, Path: path.Root}}, nil
}

func revokeSigningKey(tx *command.Tx, req *pb.RevokeSigningKeyRequest) (*pb.RevokeSigningKeyResponse, error) {
	k, ok := signingKeys.Get(tx, kv.StringKey(req.Id))
	if !ok {
		return nil, fault.NotFound.New("signing key %q not found", req.Id)
	}
	k.Revoked = true
	signingKeys.Put(tx.Tx, k)
	return &pb.RevokeSigningKeyResponse{Index: tx.Index}, nil
}

func maySeeSigningKeys(kv.Reader, *pb.SigningKeysRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.Read, Path: path.Root}}, nil
}

func listSigningKeys(v *command.ReadView, _ *pb.SigningKeysRequest) (*pb.SigningKeysResponse, error) {
	res := &pb.SigningKeysResponse{}
	signer, _ := Signer(v, v.Time)
	for _, k := range Keys(v) {
		state := "retiring"
		switch {
		case k.Revoked:
			state = "revoked"
		case k.ID == signer.ID:
			state = "active"
		case k.Active > v.Time:
			state = "published"
		}
		res.Keys = append(res.Keys, &pb.SigningKey{
			Id: k.ID, State: state, CreatedUnix: k.Created / 1e9, ActiveUnix: k.Active / 1e9, ExpiresUnix: k.Expires / 1e9,
		})
	}
	return res, nil
}

// Keys returns the unexpired signing keys, including revoked ones, ordered by id.
func Keys(v *command.ReadView) (all []SigningKey) {
	for k := range signingKeys.All(v) {
		if k.Expires > v.Time {
			all = append(all, k)
		}
	}
	return all
}

// Key returns the signing key with the given id, and false if it is unknown or revoked. The caller must
// check its expiry.
func Key(r kv.Reader, id string) (SigningKey, bool) {
	k, ok := signingKeys.Get(r, kv.StringKey(id))
	return k, ok && !k.Revoked
}

// isSigningKeyValid reports whether the key's signatures are accepted at the log time now.
func isSigningKeyValid(r kv.Reader, id string, now int64) bool {
	k, ok := Key(r, id)
	return ok && now < k.Expires
}

// Signer returns the key to sign with at the log time now: the most recently activated key that is neither
// revoked nor expired.
func Signer(r kv.Reader, now int64) (newest SigningKey, ok bool) {
	for k := range signingKeys.All(r) {
		isUsable := !k.Revoked && k.Active <= now && now < k.Expires
		if isUsable && (!ok || k.Active > newest.Active) {
			newest, ok = k, true
		}
	}
	return newest, ok
}
