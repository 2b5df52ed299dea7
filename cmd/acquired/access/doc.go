// Package access has the verbs of acquired identity, and login, logout and whoami. The verbs of acquired acl
// are in internal/acl.
//
// # Files
//
//   - The nouns, and verbs that are a single call: acl.go, identity.go, verbs.go.
//   - Logging in and out: login*.go, logout.go, identity_login*.go.
//   - Principals: identity_principals.go, identity_contact.go, identity_unix_name.go.
//   - Passwords and keys: identity_password.go, identity_first_codes.go, identity_sshkey.go,
//     identity_keypair.go, identity_accesskey.go, identity_sign_legacy.go.
//   - Credentials: identity_credential.go, identity_certificate.go, identity_inspect.go, identity_revoke.go.
//   - LDAP, OpenID and SAML sources: identity_source*.go.
//   - External token issuers and OpenID clients: identity_issuer*.go, identity_client.go.
package access
