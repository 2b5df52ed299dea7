// Package universe reads and writes access trees as files, and computes the changes that make a
// cluster match a file. It also reads and checks assertions about who may do what. It calls
// nobody: files and exported nodes go in, changes come out.
//
// docs/reference/access-file.md describes the file. A file is YAML, or JSON with the same structure if it
// begins with a brace.
//
// # Files
//
//   - The tree, its validation and the starter tree: universe.go, check.go, starter.go.
//   - Reading files: parse*.go, blocks.go, json.go.
//   - Grants and denials: permission.go, placeholder.go.
//   - Writing a cluster's tree to a file: export.go, encode.go.
//   - Computing changes: plan.go, planner.go, item.go, plan_*.go.
//   - Assertions: assertion.go, evaluate.go.
//   - Converting the files of Access Manager: accessmanager*.go.
package universe
