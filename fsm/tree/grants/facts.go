package grants

import (
	"strings"

	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// These declarations describe changes of the package's tables for the audit log. See package facts.

var (
	_ = facts.Watch(Grants.rules, Grants.describe)
	_ = facts.Watch(Denials.rules, Denials.describe)
	_ = facts.Ignore(facts.Derived, Grants.marks, Denials.marks, counts, orphans)
)

// describe adds one audit object for each entry of a rule. The object's kind includes the operation, so that every
// change says which permission it concerns.
func (t *Table) describe(_ kv.Reader, rule *Rule, s *facts.Set) {
	for _, entry := range rule.Entries {
		at, kind := facts.Node(rule.At), t.Kind+" of "+entry.Operation.String()
		var o *facts.Object
		if rule.Subject == Everyone {
			o = s.Add(at, kind, "everyone")
		} else {
			o = s.AddFor(at, kind, facts.Node(rule.Subject)).Names(facts.Node(rule.Subject))
		}
		if !rule.Subject.IsGroup() {
			o.SeenBy(facts.Admins)
		}
		o.Time("until", entry.End)
	}
}

// Describes reports whether an object is a grant or a denial.
func Describes(o *facts.Object) bool {
	kind, _, _ := strings.Cut(o.Kind, " of ")
	return kind != o.Kind && (kind == Grants.Kind || kind == Denials.Kind)
}

// Personal exports the grants and denials that name a person. They need no erasure rule, because an erasure begins
// by removing the person, which deletes them.
var Personal = &personal.Hook{Rules: []personal.TableRule{
	personal.Named("grants and denials", Grants.rules, Denials.rules, Grants.marks, Denials.marks),
	personal.Skip(counts, orphans),
}}
