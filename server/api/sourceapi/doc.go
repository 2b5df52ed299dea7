// Package sourceapi connects identity sources to the cluster: it syncs LDAP directories on the leader,
// checks their passwords, and runs browser logins through OpenID and SAML providers.
//
// # Source files
//
//   - The service: sourceapi.go, metrics.go, seed_uses.go.
//   - Adding and changing a source: settings.go.
//   - Directory syncs, and the guard against mass removals: sync.go, plan.go, guard.go.
//   - Matching and updating accounts: users.go, link.go, rename.go, unverified.go, idle.go.
//   - Mapping groups to roles and projects: groups.go, required_groups.go, adopt.go.
//   - Password logins: password.go.
//   - Browser logins: browser.go, state.go, chooser.go, openid.go, saml*.go, login_time.go, stranger.go.
//   - Testing a source's settings: try.go.
package sourceapi
