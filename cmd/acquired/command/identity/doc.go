// Package identity implements "acquired identity", "login", "logout" and "whoami".
//
// A principal is a user or a workload. It logs in with an ssh key, a password, or a device login that is
// approved in a browser. Each method returns a short-lived token, which is printed or saved in a context.
// Programs can use an access key or a certificate instead.
//
// Three kinds of external system are configured here. A source is an LDAP directory, or an OpenID or SAML
// provider, that supplies users. An issuer is a service whose tokens the cluster accepts. A client is an
// application that logs its users in through the cluster.
//
// Read identity.go first for the list of commands, then identity_login.go and identity_credential.go for
// the path of a login. By topic, the files are:
//
//   - The noun, and verbs that are a single call: identity.go, verbs.go.
//   - Logging in and out: login*.go, logout.go, identity_login*.go.
//   - Principals: identity_principals.go, identity_contact.go, identity_unix_name.go.
//   - Passwords and keys: identity_password.go, identity_first_codes.go, identity_sshkey.go,
//     identity_keypair.go, identity_accesskey.go, identity_sign_legacy.go.
//   - Two-factor login: identity_two_factor.go, identity_qr_code.go.
//   - Credentials: identity_credential.go, identity_certificate.go, identity_inspect.go, identity_revoke.go.
//   - LDAP, OpenID and SAML sources: identity_source*.go.
//   - External token issuers and OpenID clients: identity_issuer*.go, identity_client.go.
package identity
