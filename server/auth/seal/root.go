package seal

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"

	"acquired/proto/fault"
)

const (
	rootIDSize  = 16 // bytes, twice as many hex digits
	wrapLabel   = "acquired root key v1"
	secretLabel = "acquired secret v1"
	// purposeLabel, followed by the purpose, is the "info" parameter of HKDF.
	purposeLabel = "acquired seal v1 "
)

// MaxPlaintext is how many bytes a secret may have.
const MaxPlaintext = 64 << 10

// Root is a cluster's unencrypted root key, which seals (encrypts) and opens (decrypts) secrets. It exists only in
// memory: to store it, wrap it with a key-encryption key (KEK). Create it with NewRoot or KEK.Unwrap. A Root is
// immutable, and safe for concurrent use. Printing it never reveals the key.
type Root struct {
	cluster string
	id      string
	key     hidden
}

// Wrapped is a root key that has been encrypted with a KEK. It need not be kept secret.
type Wrapped struct {
	// RootID and KEKID name the root key and the KEK.
	RootID, KEKID string
	// Bytes is the root key, sealed by the KEK.
	Bytes []byte
}

// NewRoot makes a random root key, with a random id, for the cluster.
func NewRoot(cluster string) *Root {
	id := make([]byte, rootIDSize)
	_, _ = rand.Read(id) // ends the process rather than fail
	return &Root{cluster: cluster, id: hex.EncodeToString(id), key: newKey()}
}

// ID returns the root key's id: 32 random hex digits that are independent of the key.
func (r *Root) ID() string { return r.id }

// Wrap encrypts a root key with the KEK's current key, so that it can be stored in the replicated log.
func (k KEK) Wrap(r *Root) Wrapped {
	kekID := k.ID()
	return Wrapped{
		RootID: r.id,
		KEKID:  kekID,
		Bytes:  sealBytes(k.key(), r.key(), wrapLabel, r.cluster, r.id, kekID),
	}
}

// Unwrap decrypts a root key that was wrapped for the cluster with the KEK's current key or a previous key. If none
// of these keys has the id w.KEKID, the error lists the required and the available ids. Any other failure is
// ErrOpen.
func (k KEK) Unwrap(cluster string, w Wrapped) (*Root, error) {
	at := slices.Index(k.IDs(), w.KEKID)
	if at < 0 {
		return nil, fmt.Errorf("cannot decrypt: root key %.40q is encrypted with key-encryption key %.40q, but the available keys are %s", w.RootID, w.KEKID, strings.Join(k.IDs(), ", "))
	}
	key, err := openBytes(k.all()[at](), w.Bytes, wrapLabel, cluster, w.RootID, w.KEKID)
	if err != nil {
		return nil, err
	}
	if len(key) != keySize {
		return nil, ErrOpen
	}
	return &Root{cluster: cluster, id: w.RootID, key: hide(key)}, nil
}

// Seal encrypts a secret, and binds it to a purpose, such as "totp seed", and an owner, such as the path of a
// principal. The result is safe to store in the log and the state. A plaintext of more than MaxPlaintext bytes
// fails with fault.Invalid.
func (r *Root) Seal(purpose, owner string, plaintext []byte) ([]byte, error) {
	if len(plaintext) > MaxPlaintext {
		return nil, fault.Invalid.New("the secret has %d bytes, and the limit is %d", len(plaintext), MaxPlaintext)
	}
	return sealBytes(r.purposeKey(purpose), plaintext, secretLabel, r.cluster, r.id, purpose, owner), nil
}

// Open decrypts a secret that was sealed with this root key for the same purpose and owner. Otherwise it returns
// ErrOpen.
func (r *Root) Open(purpose, owner string, sealed []byte) ([]byte, error) {
	if len(sealed) > overhead+MaxPlaintext {
		return nil, ErrOpen
	}
	return openBytes(r.purposeKey(purpose), sealed, secretLabel, r.cluster, r.id, purpose, owner)
}

func (r *Root) purposeKey(purpose string) []byte {
	key, err := hkdf.Key(sha256.New, r.key(), nil, purposeLabel+purpose, keySize)
	if err != nil {
		panic(err) // SHA-256 can give up to 8160 bytes
	}
	return key
}

// String names the root key by its id.
func (r *Root) String() string {
	if r == nil {
		return "seal.Root(none)"
	}
	return fmt.Sprintf("seal.Root(%.40q)", r.id)
}

// Format implements [fmt.Formatter]. It prints String for every verb.
func (r *Root) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, r.String()) }

// LogValue implements [slog.LogValuer]. It logs String.
func (r *Root) LogValue() slog.Value { return slog.StringValue(r.String()) }
