// Package project manages projects, their members and their payers.
//
// A project is a node below /project. Its members hold the project's roles, which are nodes below
// /role/in, so that clauses can name them. Both are kept nodes (see tree.Kept): only this package's
// commands create and remove them, and grant those roles.
//
// # Files
//
//   - Projects: project.go, create.go, change.go, archive.go, field*.go, query.go
//   - Members: member*.go, projects_of.go, guest.go, imported.go, given.go, own_end.go,
//     notify_manager.go
//   - Invitations: invitation*.go
//   - Roles and actions: role.go, action*.go
//   - Payers: payer*.go
//   - Security levels: level.go
//   - Members' certificates: certificate*.go
//   - Expiry, hooks and auditing: expire.go, hooks.go, facts.go
//   - History, personal data and restores: history.go, personal.go, restore.go
//   - Older formats: format*.go
package project
