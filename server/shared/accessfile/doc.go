// Package accessfile reads and writes access trees as files, and computes the changes that make a cluster
// match a file. It also parses and checks assertions about who may do what. It makes no RPCs: callers pass
// in the file and the cluster's exported nodes.
//
// A [Universe] is the tree in a file. Each node has applied roles, clauses (access rules) and text
// annotations, which the planner calls items, and may have grants and denials. A [Plan] lists the changes
// in an order that is safe to apply in several requests. docs/reference/access-file.md describes the file,
// which is YAML, or JSON with the same structure if it begins with a brace.
//
// Read universe.go first for the types, then plan.go and planner.go. The other files are:
//
//   - Validation and the starter tree: check.go, starter.go
//   - Reading files: parse*.go, blocks.go, json.go
//   - Grants and denials: permission.go, placeholder.go
//   - Writing a cluster's tree to a file: export.go, encode.go
//   - Details of planning: item.go, plan_*.go
//   - Assertions: assertion.go, evaluate.go
//   - Converting the files of Access Manager: accessmanager*.go
package accessfile
