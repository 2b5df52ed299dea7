// Package history answers questions about permissions in the past.
//
// The tables that decide permissions keep an undo log (kv.Table.KeepHistory), so the evaluator of
// package acl can run on the state as it was. This package saves that log after each command, knows
// which times it covers, and prunes it. See docs/adr/0043-history.md.
//
// # Files
//
//   - Saving and pruning: history.go
//   - Evaluating a question over a period: question.go, subject.go, segment.go, origin.go
//   - Queries: check.go, who_can.go, roles.go, principals.go, granted.go, delegated.go, terms.go
//   - Access reviews: review*.go
//   - Auditing and personal data: facts.go, personal.go
package history
