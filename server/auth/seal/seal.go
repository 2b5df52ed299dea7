// Package seal protects secrets in the replicated log and the state. The node that receives a
// secret seals it before it is proposed, so it is never in the log in clear.
//
// There are three levels of keys. The key-encryption key (KEK) is in a file on each node, and never in the log. The
// KEK wraps (encrypts) the cluster's root key (Root), which is stored in the log in wrapped form, and is
// unencrypted only in memory. One key for each purpose is derived from the root key, and these keys seal the
// secrets.
//
// A sealed secret is bound to its cluster, root key, purpose and owner, and does not open
// anywhere else. It is not bound to a time: replacing a secret by an older one from the same
// place goes unnoticed.
package seal

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
)

const (
	keySize = 32
	// version is the first byte of everything that this package seals. A change to the layout, the algorithm or the
	// key derivation requires a new version.
	version = 1
	// overhead is what sealing adds: the version, a nonce and a tag.
	overhead = 1 + 12 + 16
)

// ErrOpen is returned for data that was sealed with another key, was bound to another cluster, purpose or owner, or
// has been modified. It does not say which, so that an attacker learns nothing from failed attempts.
var ErrOpen = errors.New("cannot decrypt the sealed secret: it was sealed with another key or for another purpose, or was modified")

// sealBytes seals with AES-256-GCM under a random 96-bit nonce, which is safe
// for up to 2^32 messages of one key.
func sealBytes(key, plaintext []byte, boundTo ...string) []byte {
	sealed := make([]byte, 1, overhead+len(plaintext))
	sealed[0] = version
	return aead(key).Seal(sealed, nil, plaintext, associatedData(boundTo))
}

func openBytes(key, sealed []byte, boundTo ...string) ([]byte, error) {
	if len(sealed) < overhead || sealed[0] != version {
		return nil, ErrOpen
	}
	plaintext, err := aead(key).Open(nil, nil, sealed[1:], associatedData(boundTo))
	if err != nil {
		return nil, ErrOpen
	}
	return plaintext, nil
}

func aead(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	if err != nil {
		panic(err) // the size of the key is wrong: a bug here
	}
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // the block of AES is of the right size
	}
	return gcm
}

// associatedData encodes the version and the fields as GCM's additional authenticated data. Each field has a length
// prefix, so that different lists of fields never have the same encoding.
func associatedData(fields []string) []byte {
	data := []byte{version}
	for _, field := range fields {
		data = binary.BigEndian.AppendUint64(data, uint64(len(field)))
		data = append(data, field...)
	}
	return data
}
