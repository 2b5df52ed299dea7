package token

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"

	"github.com/go-jose/go-jose/v4"

	"acquired/proto/fault"
)

// pemBegin starts every PEM block.
const pemBegin = "-----BEGIN "

var errPrivate = errors.New("is a private or secret key: provide public keys only, and replace the key that was just exposed")

// parseJWKs parses a JWK Set or a single JWK. It skips keys that are meant for another algorithm or use,
// but at least one key must remain.
func parseJWKs(algorithm Algorithm, data []byte) ([]trustedKey, error) {
	// Check the syntax first, because json.Unmarshal has more detailed errors than parseObject.
	if err := json.Unmarshal(data, new(struct{})); err != nil {
		return nil, fault.Invalid.New("the issuer's key set is not a JSON object: %s", err)
	}
	top, err := parseObject(data)
	if err != nil {
		return nil, fault.Invalid.New("the issuer's key set %s", err)
	}
	var elements []json.RawMessage
	if !top.has("keys") {
		elements = append(elements, data)
	} else if err := json.Unmarshal(top["keys"], &elements); err != nil || len(elements) == 0 {
		return nil, fault.Invalid.New("the issuer's key set must be a non-empty list of keys")
	}
	if len(elements) > MaxKeys {
		return nil, fault.Invalid.New("issuer has %d keys, over the limit of %d", len(elements), MaxKeys)
	}
	var keys []trustedKey
	var lastSkipped string
	for n, element := range elements {
		key, skipReason, err := parseJWK(algorithm, element)
		if err != nil {
			return nil, fault.Invalid.New("the issuer's key %d %s", n+1, err)
		}
		if skipReason != "" {
			lastSkipped = fmt.Sprintf("key %d %s", n+1, skipReason)
			continue
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, fault.Invalid.New("issuer has no key for %s: %s", algorithm, lastSkipped)
	}
	return keys, nil
}

// privateMembers lists the JWK members that contain private or secret key material.
var privateMembers = []string{"d", "p", "q", "dp", "dq", "qi", "oth", "k", "priv"}

// parseJWK parses one public key. If the key is meant for another algorithm or use, it returns a
// skipReason instead.
func parseJWK(algorithm Algorithm, data []byte) (key trustedKey, skipReason string, err error) {
	members, err := parseObject(data)
	if err != nil {
		return trustedKey{}, "", err
	}
	if slices.ContainsFunc(privateMembers, members.has) {
		return trustedKey{}, "", errPrivate
	}
	if reason := reasonToSkip(algorithm, members); reason != "" {
		return trustedKey{}, reason, nil
	}
	id, ok := members.text("kid")
	if members.has("kid") && !ok {
		return trustedKey{}, "", errors.New("has a kid that is not a string")
	}
	public, err := decodeJWK(members)
	if err != nil {
		return trustedKey{}, "", fmt.Errorf("is not a valid public key: %w", err)
	}
	key, err = newTrustedKey(algorithm, id, public)
	return key, "", err
}

// jwkTypes holds the key type and curve that each public-key algorithm requires.
var jwkTypes = map[Algorithm]struct{ keyType, curve string }{
	RS256: {"RSA", ""},
	ES256: {"EC", "P-256"},
	EdDSA: {"OKP", "Ed25519"},
}

// reasonToSkip explains why a JWK is not meant to verify signatures of the algorithm, or returns "" if it
// is. The members "use", "alg" and "key_ops" are optional, but must agree if present.
func reasonToSkip(algorithm Algorithm, members object) string {
	want := jwkTypes[algorithm]
	if kty, _ := members.text("kty"); kty != want.keyType {
		return "has a kty other than " + want.keyType
	}
	if crv, _ := members.text("crv"); want.curve != "" && crv != want.curve {
		return "has a crv other than " + want.curve
	}
	if use, _ := members.text("use"); members.has("use") && use != "sig" {
		return "has a use other than sig"
	}
	if alg, _ := members.text("alg"); members.has("alg") && alg != string(algorithm) {
		return "has an alg other than " + string(algorithm)
	}
	if operations, _ := members.texts("key_ops"); members.has("key_ops") && !slices.Contains(operations, "verify") {
		return "has key_ops without verify"
	}
	return ""
}

// decodeJWK returns the public key in a JWK. It passes only the key's parameters to package jose, so that
// embedded certificates and URLs are never parsed.
func decodeJWK(members object) (any, error) {
	bare := object{}
	for _, name := range []string{"kty", "crv", "x", "y", "n", "e"} {
		if members.has(name) {
			bare[name] = members[name]
		}
	}
	data, err := json.Marshal(bare)
	if err != nil {
		return nil, err
	}
	var key jose.JSONWebKey
	if err := key.UnmarshalJSON(data); err != nil {
		return nil, err
	}
	return key.Key, nil
}

// parsePEM parses public keys and certificates. An issuer's JWK Set may include unrelated keys, but a PEM
// file was assembled for this purpose, so a key that does not suit the algorithm is an error.
func parsePEM(algorithm Algorithm, data []byte) ([]trustedKey, error) {
	if bytes.Contains(data, []byte("PRIVATE KEY-----")) {
		return nil, fault.Invalid.New("one of the issuer's keys %s", errPrivate)
	}
	blocks := bytes.Count(data, []byte(pemBegin))
	if blocks == 0 {
		return nil, fault.Invalid.New("the issuer's keys must be JSON or PEM")
	}
	if blocks > MaxKeys {
		return nil, fault.Invalid.New("issuer has %d keys, over the limit of %d", blocks, MaxKeys)
	}
	var keys []trustedKey
	for n := range blocks {
		var block *pem.Block
		block, data = pem.Decode(data)
		if block == nil {
			return nil, fault.Invalid.New("the issuer's keys have %d PEM blocks, but only %d can be read", blocks, n)
		}
		public, err := decodeBlock(block)
		if err != nil {
			return nil, fault.Invalid.New("the issuer's key %d %s", n+1, err)
		}
		key, err := newTrustedKey(algorithm, "", public)
		if err != nil {
			return nil, fault.Invalid.New("the issuer's key %d %s", n+1, err)
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// decodeBlock returns the public key in a PEM block.
func decodeBlock(block *pem.Block) (any, error) {
	switch block.Type {
	case "PUBLIC KEY":
		public, err := x509.ParsePKIXPublicKey(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("is not a valid public key: %w", err)
		}
		return public, nil
	case "RSA PUBLIC KEY":
		public, err := x509.ParsePKCS1PublicKey(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("is not a valid public key: %w", err)
		}
		return public, nil
	case "CERTIFICATE":
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			// Omit err, which may quote arbitrarily long names from the certificate.
			return nil, errors.New("is not a valid certificate")
		}
		return certificate.PublicKey, nil
	}
	return nil, errors.New("is neither a PUBLIC KEY nor a CERTIFICATE")
}
