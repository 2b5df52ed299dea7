package grants

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// An orphan is a grant or denial whose subject has been removed. Other people can create any number of rules that
// name a person, and that must not make the person's removal fail. The removal therefore deletes one batch, and the
// rest are deleted in the background. Until then they have no effect, because rules identify their subject by NodeID,
// a node id that is never reused.

// droppedAtOnce is how many rules of a removed subject are deleted in one step.
const droppedAtOnce = 256

// orphans has the NodeID of the removed subjects that still have rules.
var orphans = kv.NewTable(&Schema, "permission/orphan", func(nodeID *uint64, f kv.Fields) kv.Fields { return f.Uint(nodeID) },
	func(nodeID uint64) kv.Uint64Key { return kv.Uint64Key(nodeID) }, kv.Resident).Since(Format)

// HasOrphans reports whether rules of removed subjects are left.
func HasOrphans(r kv.Reader) bool { return !orphans.Empty(r) }

// DropOrphans deletes one batch of the rules of one removed subject.
func DropOrphans(tx *command.Tx) {
	var subject uint64
	for subject = range orphans.All(tx) {
		break
	}
	if dropSomeOf(tx, subject) {
		orphans.Delete(tx.Tx, kv.Uint64Key(subject))
	}
}

// dropSomeOf deletes rules of a subject, and reports whether that was all of them.
func dropSomeOf(tx *command.Tx, subject uint64) (all bool) {
	all = true
	for _, t := range Tables {
		var rules []Rule
		for rule := range t.Naming(tx, subject) {
			if len(rules) == droppedAtOnce {
				all = false
				break
			}
			rules = append(rules, rule)
		}
		for _, rule := range rules {
			t.keepOnly(tx, rule, nil)
		}
	}
	return all
}
