// Package personal lets a domain say what it stores about a person, for export and erasure.
//
// Package erasure visits every record of every table. It finds and rewrites references by itself: a path
// that is followed by the person's id, as in tree.Ref, or that nobody else has ever had. A domain's Hook
// deals with the rest: free text, logins, and paths that have changed hands.
// See docs/adr/0052-erasure.md.
package personal

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Hook is a domain's part in export and erasure. Every field is optional.
type Hook struct {
	// Identify adds the logins, names and addresses that the domain knows for the person.
	Identify func(r kv.Reader, p *Person)
	// Check refuses an erasure with a fault that says what to do first. A restore does not call it.
	Check func(tx *command.Tx, p *Person) error
	// Begin runs when an erasure starts, before the person's node is removed, if there still is one.
	Begin func(tx *command.Tx, p *Person)
	// EndStep runs after each step of an erasure, for what the rules have left to do in that log entry.
	EndStep func(tx *command.Tx, p *Person)
	// Rules has at most one rule for each table.
	Rules []TableRule
}

// ReferencesOnly is the hook of a domain whose records name people only in references.
var ReferencesOnly = &Hook{}

// Rule says how the records of a table are exported and erased. Only Kind is required.
type Rule[V any] struct {
	// Kind names the records for users, in the plural. Tables may share a kind.
	Kind string
	// Owns reports whether a record is about the person. One with a reference to the person always is.
	// It is called for every record of the table, so it must be cheap.
	Owns func(r kv.Reader, p *Person, v *V) bool
	// Export describes a record that is about the person, without secrets. If it adds nothing, the record
	// is left out. The default is the description for the audit log, or else the paths in the record.
	Export func(r kv.Reader, p *Person, v *V, out *Record)
	// Erase edits a copy of a record that is about the person, or whose bytes contain the person's id or
	// one of the names. So the record may be somebody else's. It returns false to delete the record.
	// References are rewritten afterwards. Erasing the result again must change nothing.
	// It also gets the earlier versions in the history, which it cannot delete.
	Erase func(tx *command.Tx, p *Person, v *V) (keep bool)
	// Merge adds an erased record to the one that already has its new key. Without Merge, such a record
	// stays as it was, and is reported as remaining.
	Merge func(into, from *V)
	// Immutable records are hashed or signed. Nothing but Erase changes them, not even their references.
	Immutable bool
}

// Omit is the Export of records that only repeat or count others.
func Omit[V any](kv.Reader, *Person, *V, *Record) {}

// TableRule is a Rule without its type. Records are passed by pointer.
type TableRule struct {
	Tables             []string
	Kind               string
	Skipped, Immutable bool
	Owns               func(r kv.Reader, p *Person, record any) bool
	Export             func(r kv.Reader, p *Person, record any, out *Record)
	Erase              func(tx *command.Tx, p *Person, record any) (keep bool)
	Merge              func(into, from any)
}

// For applies a rule to a table.
func For[K kv.Key, V any](table *kv.Table[K, V], rule Rule[V]) TableRule {
	untyped := TableRule{Tables: []string{table.Name()}, Kind: rule.Kind, Immutable: rule.Immutable}
	if rule.Owns != nil {
		untyped.Owns = func(r kv.Reader, p *Person, record any) bool { return rule.Owns(r, p, record.(*V)) }
	}
	if rule.Export != nil {
		untyped.Export = func(r kv.Reader, p *Person, record any, out *Record) { rule.Export(r, p, record.(*V), out) }
	}
	if rule.Erase != nil {
		untyped.Erase = func(tx *command.Tx, p *Person, record any) bool { return rule.Erase(tx, p, record.(*V)) }
	}
	if rule.Merge != nil {
		untyped.Merge = func(into, from any) { rule.Merge(into.(*V), from.(*V)) }
	}
	return untyped
}

// Named gives a kind to tables that need no other rule.
func Named(kind string, tables ...interface{ Name() string }) TableRule {
	rule := TableRule{Kind: kind}
	for _, table := range tables {
		rule.Tables = append(rule.Tables, table.Name())
	}
	return rule
}

// Skip declares tables that are not read, because they name nobody, or follow from other tables.
func Skip(tables ...interface{ Name() string }) TableRule {
	rule := Named("", tables...)
	rule.Skipped = true
	return rule
}
