// Package acl has the verbs of acquired acl. It exports the tree changes that the verbs of identity, role and user
// also make.
//
// # Files
//
//   - The noun and shared helpers: acl.go, page.go.
//   - Changing the tree: node.go, move.go, annotate.go, role.go, clause.go, mark_default.go, allow*.go.
//   - Reading the tree: list.go, describe.go, permission.go, watch.go.
//   - Checking permissions: check*.go, explain.go, who.go, simulate.go, past.go.
//   - Loading and dumping access files: load*.go.
//   - Testing assertions: assert*.go.
package acl
