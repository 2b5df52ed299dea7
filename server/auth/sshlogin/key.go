package sshlogin

import (
	"crypto/rsa"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"acquired/proto/fault"
)

const (
	// MaxAuthorizedKey is how many bytes a line of authorized_keys may have.
	MaxAuthorizedKey = 8 << 10
	minRSABits       = 2048
	// dsaKeyType is unknown to the library, whose error would not say what is wrong with such a key.
	dsaKeyType = "ssh-dss"
)

var (
	// keyTypes lists the types of key that may log in. It excludes DSA, and also certificates, because no trusted
	// certificate authorities are configured.
	keyTypes = []string{
		ssh.KeyAlgoED25519, ssh.KeyAlgoSKED25519,
		ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoSKECDSA256,
		ssh.KeyAlgoRSA,
	}
	// signatures lists the accepted signature algorithms. It excludes RSA with SHA-1.
	signatures = []string{
		ssh.KeyAlgoED25519, ssh.KeyAlgoSKED25519,
		ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoSKECDSA256,
		ssh.KeyAlgoRSASHA256, ssh.KeyAlgoRSASHA512,
	}
)

// ParseAuthorizedKey parses one line in authorized_keys format: a type, the key in base64, and an optional comment,
// which is dropped. It refuses options, because the server would not enforce them, and keys that could not log in.
// The error is fault.Invalid, and does not quote the line.
func ParseAuthorizedKey(line string) (ssh.PublicKey, error) {
	if len(line) > MaxAuthorizedKey {
		return nil, fault.Invalid.New("ssh key has %d bytes, and the limit is %d", len(line), MaxAuthorizedKey)
	}
	line = strings.TrimSpace(line)
	if strings.ContainsAny(line, "\r\n") {
		return nil, fault.Invalid.New("ssh key must be a single line")
	}
	if strings.HasPrefix(line, dsaKeyType+" ") {
		return nil, errKeyType(dsaKeyType)
	}
	key, _, options, _, err := ssh.ParseAuthorizedKey([]byte(line))
	if err != nil {
		return nil, fault.Invalid.New("ssh key must be in authorized_keys format: type, base64 key and optional comment")
	}
	if len(options) > 0 {
		return nil, fault.Invalid.New("ssh key has options before its type, which are not supported")
	}
	if err := checkKey(key); err != nil {
		return nil, err
	}
	return key, nil
}

// FormatAuthorizedKey returns the key in the form that ParseAuthorizedKey reads, without a comment or newline.
func FormatAuthorizedKey(key ssh.PublicKey) string {
	return strings.TrimSuffix(string(ssh.MarshalAuthorizedKey(key)), "\n")
}

func errKeyType(keyType string) error {
	return fault.Invalid.New("ssh key is of type %q: it must be one of %s", keyType, strings.Join(keyTypes, ", "))
}

// checkKey returns an error if the key's type is not accepted, or if it is an RSA key that is too short.
func checkKey(key ssh.PublicKey) error {
	if !slices.Contains(keyTypes, key.Type()) {
		return errKeyType(key.Type())
	}
	with, ok := key.(ssh.CryptoPublicKey)
	if !ok {
		return nil
	}
	if public, ok := with.CryptoPublicKey().(*rsa.PublicKey); ok && public.N.BitLen() < minRSABits {
		return fault.Invalid.New("ssh key is too short: it has %d bits, and an RSA key must have at least %d", public.N.BitLen(), minRSABits)
	}
	return nil
}
