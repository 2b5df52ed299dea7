package acl

import (
	"math"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/fsm/tree/policy"
)

// side evaluates access rules in one of the two states of a comparison: before or after the changes.
type side struct {
	r      kv.Reader
	caller subject
	// inherited caches the rules that each directory's children inherit. The nodes' own caches (tree.Memo)
	// cannot be used, because they are shared with readers of the real state.
	inherited map[path.Path]effectiveRules
	// lastDirectory and lastInherited are the most recently used entry of that cache. Paths are visited in
	// order, so this saves most lookups.
	lastDirectory path.Path
	lastInherited effectiveRules
}

// effectiveRules identifies the rules that apply to a path: paths with equal values have the same rules. It
// is zero for a path that does not exist.
type effectiveRules struct {
	rights *policy.Rights
	// groupsAt is the nearest path, at or above this one, with grants to roles or everyone. principalsAt is
	// the nearest with grants or denials for individual principals. Each is "" if there is none.
	groupsAt, principalsAt path.Path
}

// resolvedPath is a path together with the rules that apply to it.
type resolvedPath struct {
	path path.Path
	effectiveRules
}

func newSide(r kv.Reader, now int64, caller *command.Caller) side {
	return side{r: r, caller: subjectOf(r, now, caller), inherited: make(map[path.Path]effectiveRules)}
}

// resolve combines the rules that a path inherits with its own. It returns the zero value if exists is false.
func (s *side) resolve(exists bool, p path.Path) resolvedPath {
	if !exists {
		return resolvedPath{}
	}
	at := resolvedPath{path: p}
	if p == path.Root {
		at.rights = &policy.Rights{From: s.caller.now, Until: math.MaxInt64}
		at.rights.Below = at.rights
	} else {
		at.effectiveRules = s.inheritedRules(p.Parent())
	}
	if clauses := tree.Clauses(s.r, p); len(clauses) > 0 {
		at.rights = applyClauses(at.rights, clauses, s.caller.now)
	}
	for _, t := range grants.Tables {
		mark := t.MarkAt(s.r, p)
		if mark != nil && mark.HasGroups {
			at.groupsAt = p
		}
		if mark != nil && mark.HasPrincipals {
			at.principalsAt = p
		}
	}
	return at
}

// inheritedRules returns the rules that a directory's children inherit.
func (s *side) inheritedRules(directory path.Path) effectiveRules {
	if s.lastDirectory == directory {
		return s.lastInherited
	}
	below, ok := s.inherited[directory]
	if !ok {
		below = s.resolve(true, directory).effectiveRules
		below.rights = below.rights.Below
		s.inherited[directory] = below
	}
	s.lastDirectory, s.lastInherited = directory, below
	return below
}

// may reports whether the caller may perform the operation on an existing path.
func (s *side) may(o command.Operation, p path.Path) bool {
	return s.caller.operator || s.mayAt(o, s.resolve(true, p))
}

// mayAt is like may, for a path whose rules have already been looked up.
func (s *side) mayAt(o command.Operation, at resolvedPath) bool {
	if s.caller.operator {
		return true
	}
	allowed, _ := s.caller.decide(o, at.path, at.rights)
	return allowed
}

// allowedAt returns the operations that a subject may perform on a path. There are none if the subject is
// nil, the path does not exist, or the subject may not View it.
func allowedAt(who *subject, at resolvedPath) operationSet {
	if who == nil || at.rights == nil {
		return 0
	}
	who.clausesOnly = at.groupsAt == "" && at.principalsAt == ""
	permitted := who.permittedOf(^operationSet(1), at.path, at.rights) // all operations: bit 0 stands for none
	if !permitted.has(command.View) {
		return 0
	}
	return permitted
}
