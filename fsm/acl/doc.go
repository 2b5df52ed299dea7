// Package acl makes all authorization decisions. The machine calls [Allow] for every command and query.
//
// A principal holds the roles that are applied to it and to the directories above it, except the root.
// Access rules are called clauses. A clause is attached to a node, names an operation, and lists sets of
// roles. A principal satisfies it by holding at least one role from each set.
//
// A grant gives an operation to a role, a principal or everyone, and a denial refuses it to a principal.
// All three are inherited from the node's ancestors, unless a clause is local. An operation is allowed if:
//
//  1. no denial names the principal;
//  2. it satisfies every clause that is not marked as a default; and
//  3. it has a grant, or at least one clause applies and it satisfies the defaults too.
//
// Every operation also requires View: a node that a caller may not View appears not to exist.
//
// An operator, identified by its certificate, may do everything. For auditors, see [IsAuditor].
//
// # Files
//
//   - The evaluator (start here): acl.go, evaluate.go, permitted.go, cost.go, perform.go, may.go
//   - Special rules: auditor.go, two_person.go, suppose.go
//   - Hiding names and addresses: names.go, address.go
//   - When a permission expires: end.go, until.go
//   - Changing the tree: change.go, node.go, move.go, annotate.go, default_mark.go, allow.go, rules.go,
//     delegate.go, role_sets.go, own_ssh_key.go, contact.go, unix_name.go, warning.go
//   - Grants and denials: grant*.go, restore.go
//   - Keeping an administrator for every node: losses*.go, survey.go
//   - Nodes and permissions that other domains manage: kept.go, exclusive.go, oversight.go
//   - Questions about access: check.go, explain.go, whoami.go, whocan.go, holders.go, whatcan*.go,
//     demand.go, past.go
//   - Simulating a change: simulate.go, preview.go, compare*.go, touched.go
//   - Reading the tree: list.go, describe.go, principals.go, clients.go, events.go, export.go, page.go
//   - Auditing: note.go
package acl
