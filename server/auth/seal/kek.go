package seal

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
)

const (
	kekIDLabel = "acquired kek id v1"
	kekIDSize  = 16 // hex digits
	// maxKEKs is how many keys a file may have.
	maxKEKs = 16
)

var (
	errKEKForm  = errors.New("a key-encryption key must be 64 hex digits followed by a newline")
	errKEKCount = fmt.Errorf("too many key-encryption keys in the file: the limit is %d", maxKEKs)
)

// KEK is a key-encryption key, which wraps (encrypts) the cluster's root keys. After a rotation it also holds the
// previous keys, so that it can still unwrap root keys that they wrapped. Create it with NewKEK or ParseKEK. The
// zero value holds no key, and using it for anything but printing or IsZero panics. Copies share the key. Printing
// a KEK never reveals the key.
type KEK struct {
	key hidden
	// before holds the previous keys, newest first.
	before []hidden
}

// NewKEK makes a random KEK.
func NewKEK() KEK { return KEK{key: newKey()} }

// ParseKEK parses the output of Encode, whose final newline is optional. Its errors never quote the text.
func ParseKEK(text []byte) (KEK, error) {
	lines := bytes.Split(bytes.TrimSuffix(text, []byte("\n")), []byte("\n"))
	if len(lines) > maxKEKs {
		return KEK{}, errKEKCount
	}
	var keys []hidden
	for _, digits := range lines {
		if len(digits) != hex.EncodedLen(keySize) {
			return KEK{}, errKEKForm
		}
		key := make([]byte, keySize)
		if _, err := hex.Decode(key, digits); err != nil {
			return KEK{}, errKEKForm // hex names the wrong digit in its own error
		}
		keys = append(keys, hide(key))
	}
	return KEK{key: keys[0], before: keys[1:]}, nil
}

// Renew returns a KEK with a new random key, and with the keys of k as its previous keys. It drops the oldest key
// if the total would exceed the limit for a file.
func (k KEK) Renew() KEK {
	before := k.all()
	return KEK{key: newKey(), before: before[:min(len(before), maxKEKs-1)]}
}

// all returns the current key, followed by the previous keys.
func (k KEK) all() []hidden { return append([]hidden{k.key}, k.before...) }

// Encode returns the contents of a key file: one line of 64 hex digits for each key, starting with the current key.
// The result is secret, so store it in a file with mode 0600.
func (k KEK) Encode() (text []byte) {
	for _, key := range k.all() {
		text = append(hex.AppendEncode(text, key()), '\n')
	}
	return text
}

// ID returns the id of the current key: 16 hex digits that reveal nothing about the key.
func (k KEK) ID() string { return idOf(k.key) }

// IDs returns the ids of the current key and the previous keys.
func (k KEK) IDs() (ids []string) {
	for _, key := range k.all() {
		ids = append(ids, idOf(key))
	}
	return ids
}

func idOf(key hidden) string {
	digest := sha256.Sum256(append([]byte(kekIDLabel), key()...))
	return hex.EncodeToString(digest[:])[:kekIDSize]
}

// String names the KEK by its id.
func (k KEK) String() string {
	if k.key == nil {
		return "seal.KEK(none)"
	}
	return "seal.KEK(" + k.ID() + ")"
}

// Format implements [fmt.Formatter]. It prints String for every verb.
func (k KEK) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, k.String()) }

// LogValue implements [slog.LogValuer]. It logs String.
func (k KEK) LogValue() slog.Value { return slog.StringValue(k.String()) }

// IsZero reports whether the KEK is the zero value, which holds no key.
func (k KEK) IsZero() bool { return k.key == nil }
