package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// This file collects and filters clauses (access rules), for the code that widens them or warns about them. A
// principal satisfies a clause by holding a role from each of its sets.

// rule is a clause together with the path to which it is attached.
type rule struct {
	at path.Path
	tree.Clause
}

type ruleList []rule

// maxRulesBelow is the maximum number of nodes with clauses that rulesBelow reads.
const maxRulesBelow = 10_000

// nobody has one empty set of roles, which no principal can satisfy.
var nobody = roleSets{{}}

// rulesAt returns the unexpired rules that apply to a path, including rules that have not started yet. own holds
// the clauses on the path itself.
func rulesAt(tx *command.Tx, p path.Path, own []tree.Clause) (rules ruleList) {
	for above := range p.Ancestors() {
		if above != p {
			rules = append(rules, rulesOn(tx, above, tree.Clauses(tx, above)).inherited()...)
		}
	}
	return append(rules, rulesOn(tx, p, own)...)
}

func rulesOn(tx *command.Tx, p path.Path, clauses []tree.Clause) (rules ruleList) {
	for _, clause := range clauses {
		if !clause.Ended(tx.Time) {
			rules = append(rules, rule{p, clause})
		}
	}
	return rules
}

// rulesBelow returns the present and future rules for an operation on the descendants of a path. isComplete is
// false if it stopped at maxRulesBelow.
func rulesBelow(tx *command.Tx, p path.Path, o command.Operation) (rules ruleList, isComplete bool) {
	nodes := 0
	for at := range tree.ClausesBelow(tx, p) {
		nodes++
		if nodes > maxRulesBelow {
			return rules, false
		}
		rules = append(rules, rulesOn(tx, at, tree.Clauses(tx, at)).forOperation(o)...)
	}
	return rules, true
}

func (all ruleList) where(keep func(rule) bool) ruleList {
	return slices.DeleteFunc(slices.Clone(all), func(r rule) bool { return !keep(r) })
}

func (all ruleList) forOperation(o command.Operation) ruleList {
	return all.where(func(r rule) bool { return r.Operation == o })
}

func (all ruleList) inForce(at int64) ruleList {
	return all.where(func(r rule) bool { return r.InForce(at) })
}

func (all ruleList) inherited() ruleList {
	return all.where(func(r rule) bool { return !r.Local })
}

// unmetBy returns the rules that could block some of the given principals from an operation at the given time. It
// includes the rules for View, which every operation requires.
func (all ruleList) unmetBy(who roleSets, o command.Operation, at int64) ruleList {
	return all.where(func(r rule) bool {
		return (r.Operation == o || r.Operation == command.View) && r.InForce(at) && !who.meets(r.Sets)
	})
}

// allowed returns the principals that satisfy all the rules, which must be for one operation. Without any rule,
// nobody is allowed.
func (all ruleList) allowed() (who roleSets) {
	if len(all) == 0 {
		return nobody
	}
	for _, r := range all {
		who = append(who, r.Sets...)
	}
	return who
}

// chargeComparison charges the command for comparing the sets with other sets. others is the number of comparisons.
func chargeComparison(r kv.Reader, others int, sets roleSets) {
	const rolesPerUnit = 64
	roles := len(sets)
	for _, set := range sets {
		roles += len(set)
	}
	kv.MeterOf(r).Charge(others * roles / rolesPerUnit)
}
