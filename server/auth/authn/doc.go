// Package authn authenticates callers by certificate, token or access key, and signs credentials.
// Whether a caller is allowed to do something is decided in the state machine.
//
// # Source files
//
//   - Entry point, and the second check on a node that is behind: authn.go, retry.go.
//   - Certificates: connection.go, renewal.go.
//   - Tokens and access keys: proof.go, credential.go, access_key.go.
//   - External token issuers: issuers.go, discovery.go.
//   - Checking credentials for other services: inspect.go, service_user.go.
//   - Login times and failures: last_login.go, login_time.go, failure_log.go.
package authn
