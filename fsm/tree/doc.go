// Package tree stores the tree of all named objects, with each node's clauses (access rules) and
// annotations. Package acl evaluates the clauses.
//
// # Files
//
//   - Nodes: tree.go, move.go, ref.go, letter_case.go, former_contact.go
//   - Clauses and other annotations: header.go, clause.go, text.go, boundary.go, version.go
//   - Listing and searching: list.go, scan.go, search.go
//   - Finding the paths that a role can reach: span*.go
//   - Change events: event.go
//   - Auditing, history and personal data: facts.go, history.go, personal.go
//   - Per-user limits and restores: user_limits.go, restore.go
package tree
