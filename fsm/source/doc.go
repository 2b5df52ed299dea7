// Package source stores identity sources, and keeps principals in line with the accounts that they
// report. It knows no protocol: the server reads LDAP, OpenID and SAML, and proposes the state that
// it wants for each user.
//
// # Files
//
//   - Sources and their settings: source.go, config.go, leaving_config.go, change.go, differences.go, status.go
//   - Matching an account to a principal: identify*.go, link*.go, guest.go, claimed.go, unix_name.go
//   - Logins: login*.go, idle.go
//   - Synchronizing roles and memberships: reconcile.go, group.go, mapping.go, grants.go, adopt.go
//   - Behaviour of older formats: format3.go, grants_format3.go, inherited.go
//   - Auditing, exports, personal data and restores: facts.go, export.go, personal.go, restore.go
package source
