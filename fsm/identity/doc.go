// Package identity manages principals: their roles, their credentials, who may vouch for them, and the
// keys that sign credentials. [CheckCredential] checks that a credential is still valid.
//
// A principal is a leaf below /user or /workload. Roles can also be applied to the directories above it.
//
// The node that receives a call verifies its signature or password. This package then decides, from the
// replicated state, whether that credential has expired or been revoked. It stores no plaintext secrets:
// they are hashed, sealed (encrypted, see [RootKey]), or derived by the nodes from the [Seed].
//
// # Files
//
//   - Checking a credential (start here): standing.go, proof.go, lasting.go, origin.go
//   - Roles: role.go, held.go
//   - Logins: password.go, lockout.go, device.go, asked_login.go, own_ssh_key.go, managed.go,
//     last_login.go, two_factor_role.go
//   - Issuing credentials: issue.go, vouch.go, record_vouch.go, access_key.go, service_key.go,
//     limited_key.go, key_pair.go, renewal.go, signature_versions.go
//   - Revoking and disabling: revoke.go, login_epoch.go, disable.go, end.go, vacate.go, operator.go
//   - The cluster's keys: key.go, root_key.go, seed.go
//   - External token issuers: issuer.go, bearer.go, scope_pattern.go
//   - The OpenID provider: client*.go, consent.go, grant.go, provider_keys.go, plain_name.go
//   - Names and their former holders: tenure.go, unix_name.go, erased_path.go
//   - Declarations and statistics: identity.go, count.go
//   - Hooks, auditing and history: hooks.go, facts.go, note.go, history.go
//   - Personal data and restores: personal.go, restore*.go, ended_certificates.go
//   - Older formats: format5.go, upgrade.go
package identity
