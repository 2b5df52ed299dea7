// Package project manages projects, their members and their payers.
//
// A project is a node below /project. Its members hold the project's roles, which are nodes below
// /role/in, so that access clauses can name them. Both are kept nodes (see tree.Kept): only this package's
// commands create and remove them, and grant those roles.
//
// Each project has one manager, and may have deputies. Together they are its leaders: they hold the
// manager's role, and also administer its subprojects. A membership record stores the facts that roles
// cannot express, such as an end date. A membership is self-granted if a leader of an ancestor project
// granted it to themselves. It then depends on their role in that ancestor.
//
// A payer is a list of accounts that pays for some of a project's resources during a period. Subprojects
// inherit payers. This package only stores them, and package billing charges them.
//
// Read project.go first for the commands and the roles, then create.go, member.go and membership.go. The
// other files are named by topic:
//
//   - Projects: change.go, archive.go, field*.go, query.go
//   - Members: member*.go, projects_of.go, imported.go, notify_manager.go
//   - End dates and self-granted memberships: own_end.go, given.go, member_end.go, expire.go
//   - Invitations: invitation*.go, guest.go
//   - Roles, and the actions that external services ask about: role.go, action*.go
//   - Payers: payer*.go
//   - Security levels: level.go
//   - Members' certificates: certificate*.go
//   - Hooks, auditing, history, personal data and restores: hooks.go, facts.go, history.go, personal.go, restore.go
//   - Older formats: format*.go
package project
