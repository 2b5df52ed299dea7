// Package token signs and verifies a cluster's own credentials, and verifies the tokens of trusted
// external ("outside") issuers. Both are JSON Web Tokens.
//
// A credential states who its bearer is and how the bearer authenticated. Permissions and revocations are
// looked up in the replicated state on every use, outside this package. [Sign] signs a credential with one
// of the cluster's Ed25519 keys. [Verifier.Verify] is strict: it rejects any other cluster or algorithm,
// unknown headers and claims, and non-canonical base64.
//
// [Verifier.VerifyOutside] verifies an external token with the one algorithm and the keys that are
// configured for its issuer. It ignores unknown claims.
//
// # Files
//
//   - The cluster's credentials (start here): token.go, sign.go, verify.go, claims.go, jwks.go
//   - External tokens: outside.go, outside_claims.go
//   - The keys of external issuers: outside_keys.go, outside_formats.go
//   - Shared parsing and caching: parts.go, object.go, cache.go
//   - Codes for device logins: user_code.go
package token
