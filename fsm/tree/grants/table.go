package grants

import (
	"iter"
	"strings"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// Table holds either all grants or all denials. A rule lists the operations of one subject (a principal, a role or
// everyone) at one path, and a mark records that a path has rules. All methods can read a view of the past, except
// Naming, NamingFrom and Names.
type Table struct {
	// Kind is "grant" or "denial". It is stored.
	Kind      string
	rules     *kv.Table[Key, Rule]
	marks     *kv.Table[path.Path, Mark]
	bySubject *kv.Index[kv.Uint64Key, Rule]
}

// Grants give operations, and Denials refuse them.
var (
	Grants  = newTable("grant")
	Denials = newTable("denial")
	// Tables has both.
	Tables = [...]*Table{Denials, Grants}
)

func newTable(kind string) *Table {
	name := "permission/" + kind
	t := &Table{Kind: kind}
	t.rules = kv.NewHashed(&Schema, name, (*Rule).fields, Rule.Key, 0).Since(Format)
	t.marks = kv.NewHashed(&Schema, name+"_mark", (*Mark).fields, func(m Mark) path.Path { return m.At.Path }, 0).Since(Format)
	t.bySubject = kv.NewIndex(&Schema, t.rules, name+"_by_subject", func(x Rule, add func(kv.Uint64Key)) { add(kv.Uint64Key(x.Subject.NodeID)) })
	t.rules.KeepHistory(kv.History[Rule]{Boundary: (*Rule).nextEnd})
	t.marks.KeepHistory(kv.History[Mark]{})
	return t
}

// Empty reports whether there is certain to be no rule. It costs no work.
func (t *Table) Empty(r kv.Reader) bool { return t.marks.Empty(r) }

// None reports whether both tables are empty.
func None(r kv.Reader) bool { return Grants.Empty(r) && Denials.Empty(r) }

// Find returns a subject's rule at a path, or nil.
func (t *Table) Find(r kv.Reader, p path.Path, subject Node) *Rule {
	return t.rules.Ref(r, KeyOf(p, subject))
}

// MarkAt returns nil if the path has no rules.
func (t *Table) MarkAt(r kv.Reader, p path.Path) *Mark {
	if t.Empty(r) {
		return nil
	}
	return t.marks.Ref(r, p)
}

// IsMarked reports whether a path has grants or denials of its own.
func IsMarked(r kv.Reader, p path.Path) bool {
	return Grants.MarkAt(r, p) != nil || Denials.MarkAt(r, p) != nil
}

// AppliesTo reports whether a path or one of its ancestors has rules.
func (t *Table) AppliesTo(r kv.Reader, p path.Path) bool {
	for above := range p.Ancestors() {
		if t.MarkAt(r, above) != nil {
			return true
		}
	}
	return false
}

// ApplyTo is AppliesTo for both tables.
func ApplyTo(r kv.Reader, p path.Path) bool { return Grants.AppliesTo(r, p) || Denials.AppliesTo(r, p) }

// At returns the rules of a path.
func (t *Table) At(r kv.Reader, p path.Path) iter.Seq[Rule] { return t.AtFrom(r, p, "") }

// AtFrom is At, without the rules before a key.
func (t *Table) AtFrom(r kv.Reader, p path.Path, from Key) iter.Seq[Rule] {
	end := Key(p + afterRules)
	if from >= end || t.MarkAt(r, p) == nil {
		return nothing[Rule]
	}
	return t.rules.Between(r, max(from, Key(p)), end)
}

// Above returns the rules of a path and of its ancestors, from the root down.
func (t *Table) Above(r kv.Reader, p path.Path) iter.Seq[Rule] { return t.above(r, p, afterRules) }

// GroupsAbove is Above, without the rules of single principals.
func (t *Table) GroupsAbove(r kv.Reader, p path.Path) iter.Seq[Rule] {
	return t.above(r, p, ofPrincipal)
}

func (t *Table) above(r kv.Reader, p, before path.Path) iter.Seq[Rule] {
	return func(yield func(Rule) bool) {
		for at := range p.Ancestors() {
			if t.MarkAt(r, at) == nil {
				continue
			}
			for x := range t.rules.Between(r, Key(at), Key(at+before)) {
				if !yield(x) {
					return
				}
			}
		}
	}
}

// Below returns the rules of a path's descendants, without those before a key.
func (t *Table) Below(r kv.Reader, p path.Path, from Key) iter.Seq[Rule] {
	start, end := RangeBelow(p)
	if from >= Key(end) || t.Empty(r) {
		return nothing[Rule]
	}
	return t.rules.Between(r, max(from, Key(start)), Key(end))
}

// PathsBelow returns the descendants of a path that have rules, in order.
func (t *Table) PathsBelow(r kv.Reader, p path.Path) iter.Seq[path.Path] {
	return func(yield func(path.Path) bool) {
		if t.Empty(r) {
			return
		}
		start, end := RangeBelow(p)
		for m := range t.marks.Between(r, start, end) {
			if !yield(m.At.Path) {
				return
			}
		}
	}
}

// FirstPath returns the first path from start and before end that has rules, or "".
func (t *Table) FirstPath(r kv.Reader, start, end path.Path) path.Path {
	if t.Empty(r) {
		return ""
	}
	for m := range t.marks.Between(r, start, end) {
		return m.At.Path
	}
	return ""
}

// After returns a bound that sorts between a path and all later ones.
func After(p path.Path) path.Path { return p + afterRules }

// RangeBelow returns bounds between which the descendants of a path sort, and no other path.
func RangeBelow(p path.Path) (start, end path.Path) {
	stem := path.Path(strings.TrimSuffix(string(p), "/"))
	// "0" is the character after "/".
	return stem + "/" + afterRules, stem + "0"
}

// Naming returns the rules of the subject with the given node id, ordered by path.
func (t *Table) Naming(r kv.Reader, subject uint64) iter.Seq[Rule] {
	return t.NamingFrom(r, subject, "")
}

// NamingFrom is Naming, without the rules before a key.
func (t *Table) NamingFrom(r kv.Reader, subject uint64, from Key) iter.Seq[Rule] {
	if t.Empty(r) {
		return nothing[Rule]
	}
	return t.bySubject.Scan(r, kv.Uint64Key(subject), partialKey(from), false)
}

// Names reports whether a subject has any rule.
func (t *Table) Names(r kv.Reader, subject uint64) bool {
	for range t.Naming(r, subject) {
		return true
	}
	return false
}

// Changed reports whether the transaction has changed a rule. Undone changes do not count.
func Changed(tx *kv.Tx) bool {
	for _, t := range Tables {
		for range t.rules.ChangedSince(tx, 0) {
			return true
		}
	}
	return false
}

// partialKey is the start of a key. It sorts just before the keys that begin with it.
type partialKey string

// AppendKey implements kv.Key.
func (k partialKey) AppendKey(b []byte) []byte { return append(b, k...) }

func nothing[V any](func(V) bool) {}

// All returns every rule, ordered by path.
func (t *Table) All(r kv.Reader) iter.Seq[Rule] { return t.rules.All(r) }

// Earlier returns the changes of a subject's rule at a path, newest first, each with the rule before it,
// which may be nil.
func (t *Table) Earlier(v *kv.PastView, p path.Path, subject Node) iter.Seq2[kv.Moment, *Rule] {
	return t.rules.Earlier(v, KeyOf(p, subject))
}
