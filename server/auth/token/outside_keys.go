package token

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"log/slog"
	"math"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"

	"acquired/proto/fault"
)

// Algorithm is a JWT signature algorithm, as named in the "alg" header. Each external issuer uses exactly one.
type Algorithm string

// The algorithms that external issuers may use.
const (
	RS256 Algorithm = "RS256"
	ES256 Algorithm = "ES256"
	EdDSA Algorithm = "EdDSA"
	HS256 Algorithm = "HS256"
)

// Limits on the keys of an external issuer.
const (
	// MaxKeyBytes is the maximum size of the input to ParseKeys.
	MaxKeyBytes = 64 << 10
	// MaxKeys is the maximum number of keys in that input, including those that are skipped.
	MaxKeys = 32
	// MinSecretBytes is the minimum length of an HS256 secret.
	MinSecretBytes = 32
	// MinRSABits and MaxRSABits bound the modulus of an RS256 key.
	MinRSABits = 2048
	MaxRSABits = 8192
)

// Raise package jose's default limit of 4096 bits. This must happen before it parses any key.
func init() { jose.MaxRSAModulusBits = MaxRSABits }

// Keys is an external issuer's set of verification keys for one algorithm. It is immutable and can be
// copied. The zero value verifies nothing. Logging or printing it never reveals a secret.
type Keys struct{ set *keySet }

type keySet struct {
	algorithm Algorithm
	keys      []trustedKey
	// digest is a hash of the algorithm and all keys, for use in cache keys.
	digest digest
}

// A trustedKey is one verification key. It has the Go type that its algorithm requires, so a public key
// can never be mistaken for an HMAC secret.
type trustedKey struct {
	// id is the key's "kid", which may be empty.
	id  string
	key any
	// material is the secret, or the thumbprint of a public key.
	material []byte
}

// LogValue implements [slog.LogValuer]. It shows only the algorithm and the number of keys.
func (k Keys) LogValue() slog.Value { return slog.StringValue(k.summary()) }

// Format implements [fmt.Formatter]. It prints the same summary as LogValue, for every verb.
func (k Keys) Format(state fmt.State, _ rune) { io.WriteString(state, k.summary()) }

func (k Keys) summary() string {
	if k.set == nil {
		return "no keys"
	}
	return fmt.Sprintf("%s keys: %d", k.set.algorithm, len(k.set.keys))
}

// ParseKeys parses the keys of an external issuer. For HS256, data is the raw secret, and is not trimmed.
// Otherwise it is a JWK Set, a single JWK, or PEM blocks of public keys and certificates. Only the public
// key of a certificate is used.
//
// Keys in a JWK Set that are meant for another algorithm or use are skipped. The rest must be valid, and
// have distinct ids. A private key anywhere in the input is an error. Every error is a fault.Invalid, and
// contains no key material.
func ParseKeys(algorithm Algorithm, data []byte) (Keys, error) {
	if _, ok := methodOf(algorithm); !ok {
		return Keys{}, fault.Invalid.New("the issuer's algorithm must be %s, %s, %s or %s", RS256, ES256, EdDSA, HS256)
	}
	if len(data) > MaxKeyBytes {
		return Keys{}, fault.Invalid.New("the issuer's keys have %d bytes, over the limit of %d", len(data), MaxKeyBytes)
	}
	keys, err := readKeys(algorithm, data)
	if err != nil {
		return Keys{}, err
	}
	if err := checkUniqueIDs(keys); err != nil {
		return Keys{}, err
	}
	return Keys{set: &keySet{algorithm: algorithm, keys: keys, digest: digestKeys(algorithm, keys)}}, nil
}

// readKeys detects the format of data, and parses it.
func readKeys(algorithm Algorithm, data []byte) ([]trustedKey, error) {
	switch {
	case algorithm == HS256:
		return parseSecret(data)
	case len(bytes.TrimSpace(data)) == 0:
		return nil, fault.Invalid.New("the issuer's keys are missing: the text is empty")
	case bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")):
		return parseJWKs(algorithm, data)
	}
	return parsePEM(algorithm, data)
}

func methodOf(algorithm Algorithm) (jwt.SigningMethod, bool) {
	switch algorithm {
	case RS256:
		return jwt.SigningMethodRS256, true
	case ES256:
		return jwt.SigningMethodES256, true
	case EdDSA:
		return jwt.SigningMethodEdDSA, true
	case HS256:
		return jwt.SigningMethodHS256, true
	}
	return nil, false
}

// parseSecret validates an HS256 secret. It rejects data that looks like an encoded key or certificate:
// if a public key were used as the secret, anyone could sign tokens.
func parseSecret(data []byte) ([]trustedKey, error) {
	if len(data) < MinSecretBytes {
		return nil, fault.Invalid.New("the issuer's secret has %d bytes, but must have at least %d", len(data), MinSecretBytes)
	}
	_, errObject := parseObject(data)
	_, errPublic := x509.ParsePKIXPublicKey(data)
	_, errCertificate := x509.ParseCertificate(data)
	if errObject == nil || errPublic == nil || errCertificate == nil || bytes.Contains(data, []byte(pemBegin)) {
		return nil, fault.Invalid.New("the issuer's secret looks like a JSON, PEM or DER key, but %s requires the raw bytes of the secret", HS256)
	}
	secret := bytes.Clone(data)
	return []trustedKey{{key: secret, material: secret}}, nil
}

// newTrustedKey checks that a public key suits the algorithm, and computes its thumbprint.
func newTrustedKey(algorithm Algorithm, id string, public any) (trustedKey, error) {
	if err := checkKey(algorithm, public); err != nil {
		return trustedKey{}, err
	}
	sum, err := thumbprint(public)
	if err != nil {
		return trustedKey{}, errors.New("is not a valid public key")
	}
	return trustedKey{id: id, key: public, material: sum}, nil
}

func checkKey(algorithm Algorithm, key any) error {
	switch key := key.(type) {
	case *rsa.PublicKey:
		if algorithm == RS256 {
			return checkRSA(key)
		}
	case *ecdsa.PublicKey:
		if algorithm == ES256 {
			return checkCurve(key)
		}
	case ed25519.PublicKey:
		if algorithm == EdDSA {
			return nil
		}
	}
	return fmt.Errorf("cannot be used with %s", algorithm)
}

func checkRSA(key *rsa.PublicKey) error {
	if bits := key.N.BitLen(); bits < MinRSABits || bits > MaxRSABits {
		return fmt.Errorf("has %d bits, but must have between %d and %d", bits, MinRSABits, MaxRSABits)
	}
	isModulusOdd := key.N.Bit(0) == 1
	isExponentValid := key.E >= 3 && key.E <= math.MaxInt32 && key.E%2 == 1
	if !isModulusOdd || !isExponentValid {
		return errors.New("is not a valid RSA key: its modulus is even, or its exponent is even, less than 3 or longer than 31 bits")
	}
	return nil
}

func checkCurve(key *ecdsa.PublicKey) error {
	if key.Curve != elliptic.P256() {
		return errors.New("is not on the curve P-256")
	}
	return nil
}

// checkUniqueIDs rejects two keys with the same id. A key without an id is identified by its thumbprint.
func checkUniqueIDs(keys []trustedKey) error {
	seen := make(map[string]bool, len(keys))
	for _, key := range keys {
		name := cmp.Or(key.id, key.thumbprint())
		if seen[name] {
			return fault.Invalid.New("two of the issuer's keys have the same id")
		}
		seen[name] = true
	}
	return nil
}

// thumbprint returns a public key's RFC 7638 thumbprint in base64url, which some issuers use as its id.
func (k trustedKey) thumbprint() string { return base64.RawURLEncoding.EncodeToString(k.material) }

func digestKeys(algorithm Algorithm, keys []trustedKey) digest {
	sum := sha256.New()
	writeField(sum, []byte(algorithm))
	for _, key := range keys {
		writeField(sum, []byte(key.id))
		writeField(sum, key.material)
	}
	return digest(sum.Sum(nil))
}

// writeField hashes a field with a length prefix, so that the boundaries between fields are unambiguous.
func writeField(sum hash.Hash, field []byte) {
	var length [8]byte
	binary.BigEndian.PutUint64(length[:], uint64(len(field)))
	sum.Write(length[:])
	sum.Write(field)
}

// candidates returns the keys to try for a token with the given key id: the key with that id if there is
// one, and otherwise all keys without an id. For a token without a key id, it returns every key.
func (s *keySet) candidates(id string) (found []trustedKey) {
	if id == "" {
		return s.keys
	}
	for _, key := range s.keys {
		switch {
		case key.id == id, key.id == "" && key.thumbprint() == id:
			return []trustedKey{key}
		case key.id == "":
			found = append(found, key)
		}
	}
	return found
}
