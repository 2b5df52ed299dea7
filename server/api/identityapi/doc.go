// Package identityapi serves logins, and the other identity calls that handle secrets: it checks
// passwords, TOTP codes and signatures, and has credentials signed.
//
// # Source files
//
//   - The service: identityapi.go, seed_uses.go.
//   - Passwords and two-factor codes: password_login.go, managed_login.go, directory_login.go,
//     lockout.go.
//   - Other logins: ssh_login.go, device_login.go, access_key.go, signed_request.go.
//   - Issuing and renewing credentials: vouch.go, expiry.go, renewal.go.
//   - Verifying credentials for other services: authenticate.go, jwks.go.
package identityapi
