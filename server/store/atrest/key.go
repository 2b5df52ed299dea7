// Package atrest encrypts a node's state and log with its disk key, and converts files from one key
// to another. docs/adr/0062-encryption-at-rest.md describes the formats.
package atrest

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"sync/atomic"
)

const (
	keyBytes = 32
	// IDBytes is the size of a key id on disk. Elsewhere, ids are in hexadecimal.
	IDBytes = 8

	// These labels are part of the stored format.
	idLabel   = "acquired disk key id v1"
	fileLabel = "acquired disk file v1"
	logLabel  = "acquired disk log v1"

	// Log entries share a derived key if their indexes differ only in this many low bits. That keeps
	// each key far below the 2^32 messages that GCM allows with random nonces.
	epochBits = 20
)

// errKeyForm never quotes the input, which may be a real key with one wrong character.
var errKeyForm = errors.New("a disk key must be 64 hex digits: generate one with openssl rand -hex 32")

// Key is a disk key. A nil *Key means no encryption. It is safe for concurrent use.
type Key struct {
	secret    func() []byte // a function, so that fmt cannot print it
	id        [IDBytes]byte
	lastEpoch atomic.Pointer[logEpoch]
}

// logEpoch caches the cipher of a range of log entries.
type logEpoch struct {
	number uint64
	cipher cipher.AEAD
}

// ParseKey reads 64 hex digits, and ignores white space around them.
func ParseKey(text []byte) (*Key, error) {
	secret, err := hex.AppendDecode(nil, bytes.TrimSpace(text))
	if err != nil || len(secret) != keyBytes {
		return nil, errKeyForm
	}
	// The digits are hashed as text, so that sha256sum or a template can compute the id.
	digest := sha256.Sum256(hex.AppendEncode([]byte(idLabel), secret))
	return &Key{secret: func() []byte { return secret }, id: [IDBytes]byte(digest[:])}, nil
}

// ID returns 16 hex digits that identify the key without revealing it, or "" for a nil key.
func (k *Key) ID() string {
	if k == nil {
		return ""
	}
	return hex.EncodeToString(k.id[:])
}

// AppendID appends the id of a key, which must not be nil, in its stored form.
func AppendID(b []byte, k *Key) []byte { return append(b, k.id[:]...) }

// Find returns the key that has the id. The id "" stands for plain text, whose key is nil.
func Find(id string, keys ...*Key) (*Key, error) {
	if id == "" {
		return nil, nil
	}
	for _, key := range keys {
		if key.ID() == id {
			return key, nil
		}
	}
	return nil, fmt.Errorf("the data is encrypted with disk key %s, which was not given", id)
}

// LogCipher returns the cipher for the log entry with the index. It chooses a random nonce for each
// message, because an index is written again after a crash or a change of leader. k must not be nil.
func LogCipher(k *Key, index uint64) cipher.AEAD {
	number := index >> epochBits
	epoch := k.lastEpoch.Load()
	if epoch == nil || epoch.number != number {
		block := k.derive(logLabel, binary.BigEndian.AppendUint64(nil, number))
		epoch = &logEpoch{number, must(cipher.NewGCMWithRandomNonce(block))}
		k.lastEpoch.Store(epoch)
	}
	return epoch.cipher
}

// derive returns AES-256 with a key for one purpose. The disk key itself encrypts nothing.
func (k *Key) derive(label string, salt []byte) cipher.Block {
	derived := must(hkdf.Key(sha256.New, k.secret(), salt, label, keyBytes))
	return must(aes.NewCipher(derived))
}

// must panics on an error. It wraps crypto constructors that fail only on wrong sizes, which are constants here.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
