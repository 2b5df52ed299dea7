package secrets

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"

	"acquired/fsm/core/command"
	"acquired/proto/fault"
)

// SealCredential encrypts the credential of an outside service, such as a bind password, for storage in the log.
// owner names the thing that the credential belongs to, such as "source uni". The key derives from the seed, so the
// result survives a new root key and a restore. Encryption is deterministic, so a retried request produces the same
// command. Call EnsureSeed before taking the view.
func (k *Keyring) SealCredential(v *command.ReadView, use *SeedUse, owner string, secret []byte) ([]byte, error) {
	aead, nonceKey, err := k.credentialKeys(v, use, owner)
	if err != nil {
		return nil, err
	}
	mac := hmac.New(sha256.New, nonceKey)
	mac.Write(secret)
	nonce := mac.Sum(nil)[:aead.NonceSize()]
	return append(nonce, aead.Seal(nil, nonce, secret, nil)...), nil
}

// OpenCredential is the inverse of SealCredential. It returns a conflict if the seed was replaced since.
func (k *Keyring) OpenCredential(v *command.ReadView, use *SeedUse, owner string, sealed []byte) ([]byte, error) {
	aead, _, err := k.credentialKeys(v, use, owner)
	if err != nil {
		return nil, err
	}
	if n := aead.NonceSize(); len(sealed) >= n {
		if secret, err := aead.Open(nil, sealed[:n], sealed[n:], nil); err == nil {
			return secret, nil
		}
	}
	return nil, fault.Conflict.New("the secret of %s was lost when the cluster's keys were replaced: set it again", owner)
}

func (k *Keyring) credentialKeys(v *command.ReadView, use *SeedUse, owner string) (aead cipher.AEAD, nonceKey []byte, err error) {
	keys, err := k.Derive(v, use, "acquired sealed credential v1 "+owner, 64)
	if err != nil {
		return nil, nil, err
	}
	block, err := aes.NewCipher(keys[:32])
	if err != nil {
		return nil, nil, err
	}
	aead, err = cipher.NewGCM(block)
	return aead, keys[32:], err
}
