// Package schema is the lowest layer of billing. It has the lists in which the other packages declare
// their tables and commands, the limits and keys that they share, arithmetic on amounts, and the
// policy by which months close.
//
// Two conventions hold in all of billing. Records name a project or a resource by its NodeID (see
// tree.Node), so a new project inherits nothing from an earlier one with the same path. And a big.Int
// in a stored record is never modified, only replaced, because readers share it.
//
// # Files
//
//   - Declarations: schema.go, keys.go, limits.go, step.go
//   - Arithmetic: amounts.go, apportion.go, decimal.go, tally.go
//   - Names, nodes and cursors: names.go, nodes.go, cursor.go
//   - Time and the closing of months: time.go, span.go, month_*.go
//   - Auditing and personal data: facts.go, personal.go
package schema
