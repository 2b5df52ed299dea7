// Package idp speaks to outside identity providers: LDAP directories, OpenID providers and SAML
// providers. It has no access to the cluster's state.
//
// Errors are faults. Unavailable means that the provider did not answer, and Denied is a refusal that
// can be shown to the user. The message of any other is for admins only: telling a stranger why an
// assertion failed to decrypt would help to decrypt it.
//
// # Source files
//
//   - Shared helpers and caching: idp.go, cache.go.
//   - LDAP: ldap*.go.
//   - OpenID Connect: openid.go.
//   - SAML and federation metadata: saml*.go.
//   - Requiring a recent or stronger login: demand.go.
//   - Identifiers that link accounts: link.go.
package idp
