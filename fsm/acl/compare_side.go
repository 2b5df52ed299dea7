package acl

import (
	"math"

	"acquired/fsm/command"
	"acquired/fsm/internal/permission"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/policy"
	"acquired/fsm/tree"
)

// side is one of the two states of a comparison.
type side struct {
	r      kv.Reader
	caller subject
	// below is what the children of directories begin with. It is not left to the
	// memos of the nodes, which are for the state that everybody reads.
	below map[path.Path]governance
	// The directory that was asked for last.
	last      path.Path
	lastBelow governance
}

// governance is equal for paths to which the same rules apply. It is zero for a path that is not there.
type governance struct {
	rights *policy.Rights
	// groupsAt is the nearest path with grants to roles or everyone, and principalsAt the nearest with
	// grants or denials of single principals.
	groupsAt, principalsAt path.Path
}

// spot is a path with its governance.
type spot struct {
	path path.Path
	governance
}

func newSide(r kv.Reader, now int64, caller *command.Caller) side {
	return side{r: r, caller: subjectOf(r, now, caller), below: make(map[path.Path]governance)}
}

// spotIf returns the spot of a node, if it is there.
func (s *side) spotIf(there bool, p path.Path) spot {
	if !there {
		return spot{}
	}
	at := spot{path: p}
	if p == path.Root {
		at.rights = &policy.Rights{From: s.caller.now, Until: math.MaxInt64}
		at.rights.Below = at.rights
	} else {
		at.governance = s.governanceBelow(p.Parent())
	}
	if clauses := tree.Clauses(s.r, p); len(clauses) > 0 {
		at.rights = applyClauses(at.rights, clauses, s.caller.now)
	}
	for _, t := range permission.Tables {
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

func (s *side) governanceBelow(directory path.Path) governance {
	if s.last == directory {
		return s.lastBelow
	}
	below, ok := s.below[directory]
	if !ok {
		below = s.spotIf(true, directory).governance
		below.rights = below.rights.Below
		s.below[directory] = below
	}
	s.last, s.lastBelow = directory, below
	return below
}

// may says whether the caller may do the operation on a node that is there.
func (s *side) may(o command.Operation, p path.Path) bool {
	return s.caller.operator || s.mayAt(o, s.spotIf(true, p))
}

func (s *side) mayAt(o command.Operation, at spot) bool {
	if s.caller.operator {
		return true
	}
	allowed, _ := s.caller.decide(o, at.path, at.rights)
	return allowed
}

// allowedAt returns the operations of a subject, which is nil if it is not there.
func allowedAt(who *subject, at spot) operationSet {
	if who == nil || at.rights == nil {
		return 0
	}
	who.clausesOnly = at.groupsAt == "" && at.principalsAt == ""
	permitted := who.permittedOf(^operationSet(1), at.path, at.rights)
	if !permitted.has(command.View) {
		return 0
	}
	return permitted
}
