// Package acl makes all authorization decisions. The machine calls [Allow] for every command and query.
//
// A principal holds the roles that are applied to it and to the directories above it, except the root.
// Access rules are called clauses. A clause is attached to a node, names an operation, and lists sets of
// roles. A principal satisfies it by holding at least one role from each set.
//
// An operation on a node is allowed if at least one clause applies and the principal satisfies all that
// do. Clauses are inherited from the node's ancestors, unless they are local. Every operation also
// requires View: a node that a caller may not View appears not to exist.
//
// An operator, identified by its certificate, may do everything. For auditors, see [IsAuditor].
//
// # Files
//
//   - The evaluator (start here): acl.go, evaluate.go, cost.go, perform.go, may.go
//   - Special rules: auditor.go, two_person.go, suppose.go
//   - Hiding names and addresses: names.go, address.go
//   - When a permission expires: end.go, until.go
//   - Changing the tree: change.go, node.go, annotate.go, allow.go, rules.go, delegate.go, role_sets.go,
//     own_ssh_key.go, unix_name.go, warning.go
//   - Keeping an administrator for every node: losses.go, survey.go
//   - Nodes and permissions that other domains manage: kept.go, exclusive.go, oversight.go
//   - Questions about access: check.go, explain.go, whoami.go, whocan.go, whatcan.go, demand.go, past.go
//   - Simulating a change: simulate.go, compare.go, touched.go
//   - Reading the tree: list.go, describe.go, principals.go, clients.go, events.go, export.go, page.go
//   - Auditing: note.go
package acl
