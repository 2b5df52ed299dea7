// Package tree stores the tree of all named objects: users, roles, accounts, projects and so on.
//
// Each object is a [Node], with a path and a unique id that survives renames. Other domains refer to a node
// with a [Ref], and register hooks that run when one is created, renamed or removed.
//
// A node can have annotations: access rules ([Clause]), tagged texts ([Text]), and applied roles, which
// package identity stores. Each has a [Header] with a number, a version, and optional start and end times.
// Changes are recorded as an [Event], for clients that watch the tree.
//
// The package does not check permissions. Package acl evaluates the clauses, and defines the commands with
// which clients edit the tree.
//
// # Files
//
// Start with tree.go, header.go and clause.go.
//
//   - Nodes: tree.go, move.go, ref.go, letter_case.go, user_search.go, former_contact.go
//   - Annotations: header.go, clause.go, text.go, list.go, boundary.go, version.go
//   - Listing paths, and finding those that a role can reach: scan.go, select.go, search.go, span*.go
//   - Events, auditing, history and personal data: event.go, facts.go, history.go, personal.go
//   - Per-user limits and restores: user_limits.go, restore.go
package tree
