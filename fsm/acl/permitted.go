package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/fsm/tree/policy"
)

// This file combines clauses (access rules), grants and denials into a decision. An operation is allowed if no
// denial names the subject, and the subject either satisfies all clauses, or has a grant and satisfies the strict
// clauses. A clause is strict unless it is marked as a default.
//
// The code first checks the cached policies, which cover all clauses, and reads grants only if the subject fails
// those policies. A tree without grants or denials costs no extra metered work.

// operationSet is a bit set of operations.
type operationSet uint16

func setOf(o command.Operation) operationSet { return 1 << o }

func (s operationSet) has(o command.Operation) bool { return s&setOf(o) != 0 }

func (s operationSet) names() (names []string) {
	for _, o := range command.Operations() {
		if s.has(o) {
			names = append(names, o.String())
		}
	}
	return names
}

// decide reports whether the subject may perform the operation on a path, and whether it may View the path.
// The rights argument holds the path's compiled clauses. decide ignores the special permissions of operators
// and auditors.
func (s *subject) decide(o command.Operation, p path.Path, rights *policy.Rights) (allowed, visible bool) {
	visible = s.closure.May(command.View, rights)
	if s.clausesOnly || grants.None(s.r) {
		return visible && s.closure.May(o, rights), visible
	}
	permitted := s.permittedOf(setOf(command.View)|setOf(o), p, rights)
	visible = permitted.has(command.View)
	return visible && permitted.has(o), visible
}

// permittedOf returns the subset of the given operations that the rules allow. It evaluates each one
// separately, without requiring View.
func (s *subject) permittedOf(requested operationSet, p path.Path, rights *policy.Rights) (permitted operationSet) {
	for o := command.View; requested>>o != 0; o++ {
		if requested.has(o) && s.closure.May(o, rights) {
			permitted |= setOf(o)
		}
	}
	if s.clausesOnly {
		return permitted
	}
	if missing := requested &^ permitted; missing != 0 {
		granted := s.grantedOn(p) & missing
		for o := command.View; granted>>o != 0; o++ {
			if granted.has(o) && s.meetsStrictClauses(o, p) {
				permitted |= setOf(o)
			}
		}
	}
	if permitted == 0 {
		return 0
	}
	return permitted &^ s.deniedOn(p)
}

// meetsStrictClauses reports whether the subject meets the clauses that are not defaults.
func (s *subject) meetsStrictClauses(o command.Operation, p path.Path) bool {
	for _, clause := range applicableClauses(s.r, s.now, o, p) {
		if !clause.Default && !s.meetsSets(clause.Sets) {
			return false
		}
	}
	return true
}

// meetsSets reports whether the subject holds at least one role from each set.
func (s *subject) meetsSets(sets [][]path.Path) bool {
	for _, set := range sets {
		if !slices.ContainsFunc(set, s.holds) {
			return false
		}
	}
	return true
}

func (s *subject) holds(role path.Path) bool {
	_, found := slices.BinarySearch(s.closure.Roles(), string(role))
	return found
}

// grantedOn returns the operations that are granted to the subject on a path or its ancestors.
func (s *subject) grantedOn(p path.Path) (granted operationSet) {
	s.eachRule(grants.Grants, p, func(rule *grants.Rule) { granted |= operationsOf(rule, max(s.now, s.grantsAt)) })
	return granted
}

// deniedOn returns the operations that are denied to the subject on a path or its ancestors.
func (s *subject) deniedOn(p path.Path) (denied operationSet) {
	s.eachRule(grants.Denials, p, func(rule *grants.Rule) { denied |= operationsOf(rule, s.now) })
	return denied
}

// operationsOf returns the operations of a grant or denial that have not expired.
func operationsOf(rule *grants.Rule, now int64) (set operationSet) {
	for _, entry := range rule.Entries {
		if entry.HoldsAt(now) {
			set |= setOf(entry.Operation)
		}
	}
	return set
}

// eachRule visits the table's rules (grants or denials) that apply to the subject on a path and its
// ancestors, from the root down.
func (s *subject) eachRule(t *grants.Table, p path.Path, visit func(*grants.Rule)) {
	if t.Empty(s.r) {
		return
	}
	for above := range p.Ancestors() {
		// The mark records which kinds of subject have rules on a path, which saves most lookups.
		mark := t.MarkAt(s.r, above)
		if mark == nil {
			continue
		}
		if mark.HasGroups {
			for _, group := range s.groups() {
				if rule := t.Find(s.r, above, group); rule != nil {
					visit(rule)
				}
			}
		}
		if mark.HasPrincipals && s.self().NodeID != 0 {
			if rule := t.Find(s.r, above, s.self()); rule != nil {
				visit(rule)
			}
		}
	}
}

// self returns the subject's own node. The id (NodeID) is 0 if the subject is not in the tree.
func (s *subject) self() grants.Node {
	if s.node.Path == "" && s.principal != "" {
		s.node = grants.Node(tree.RefTo(s.r, s.principal))
	}
	return s.node
}

// groups returns the groups through which the subject can receive grants: everyone, and each of its roles
// that exists.
func (s *subject) groups() []grants.Node {
	if s.groupNodes != nil {
		return s.groupNodes
	}
	roles := s.closure.Roles()
	s.groupNodes = append(make([]grants.Node, 0, 1+len(roles)), grants.Everyone)
	for _, role := range roles {
		if n := tree.Find(s.r, path.Path(role)); n != nil {
			s.groupNodes = append(s.groupNodes, grants.Node{Path: n.Path, NodeID: n.NodeID})
		}
	}
	return s.groupNodes
}

// grantSubjects returns the nodes through which s can receive grants: its groups, followed by its own node if
// it has one.
func (s *subject) grantSubjects() []grants.Node {
	if s.self().NodeID == 0 {
		return s.groups()
	}
	return append(slices.Clip(s.groups()), s.self())
}

// anyChild returns a placeholder path for the children of p that have no rules of their own. It is not a
// valid path, so it cannot collide with a real node.
func anyChild(p path.Path) path.Path {
	if p == path.Root {
		return "/*"
	}
	return p + "/*"
}
