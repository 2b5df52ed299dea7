package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// A two-person rule on a node protects that node and its descendants: one person must request a change, and another
// must approve it. The command then runs as the approver, and subject.second is the requester. Both need the
// permission. In this file, "guarded" is the node that carries the rule.

// DetailTwoPeople is the key of the detail in a refusal that names the node with the two-person rule.
const DetailTwoPeople = "two_people"

// Hooks apply a two-person rule when the node that carries it is removed or renamed. The normal checks would miss
// the rule, because these changes only require permissions on the parent, where the rule does not apply.
var Hooks = command.Hooks{
	CheckRemove: checkGuardedNode,
	Rename:      func(tx *command.Tx, from, _ path.Path) error { return checkGuardedNode(tx, from) },
}

func checkGuardedNode(tx *command.Tx, p path.Path) error {
	if tx.Format < 3 || tree.TwoPeople(tx, p, tx.Time) != p {
		return nil
	}
	who := subjectOf(tx, tx.Time, &tx.Caller)
	if err := who.checkSecondFor(p, command.Write, p.Parent()); err != nil {
		return err
	}
	return who.checkSecondFor(p, command.View, p)
}

// checkSecond refuses an operation on a path under a two-person rule, unless a second person has requested the
// operation and also has the permission. Two-person rules apply from format 2 on.
func (s *subject) checkSecond(o command.Operation, p path.Path) error {
	guarded := tree.TwoPeople(s.r, p, s.now)
	if guarded == "" || system.CurrentFormat(s.r) < 2 {
		return nil
	}
	return s.checkSecondFor(guarded, o, p)
}

// checkSecondOfChanged applies the two-person rule of need.Changes. That is the node that a command changes when
// the permission is required on another node, such as its parent.
func (s *subject) checkSecondOfChanged(need command.Need) error {
	if need.Changes == "" || system.CurrentFormat(s.r) < 3 {
		return nil
	}
	guarded := tree.TwoPeople(s.r, need.Changes, s.now)
	if guarded == "" {
		return nil
	}
	return s.checkSecondFor(guarded, need.Operation, need.Path)
}

// checkSecondBelow applies the two-person rules of p's descendants to a change on p, such as a grant, that also
// gives access to those descendants. The refusal does not name a descendant that the subject may not View.
func (s *subject) checkSecondBelow(p path.Path) error {
	guarded := tree.TwoPeopleBelow(s.r, p, s.now)
	if guarded == "" {
		return nil
	}
	if s.mayView(guarded) {
		return s.checkSecondFor(guarded, command.Admin, p)
	}
	if err := s.checkSecondFor(p, command.Admin, p); err != nil {
		return fault.In("a hidden path below has a two-person rule", err)
	}
	return nil
}

// checkSecondFor is like checkSecond, but takes the node that carries the rule. Operators and dry runs are exempt.
func (s *subject) checkSecondFor(guarded path.Path, o command.Operation, p path.Path) error {
	if s.operator || s.supposing != nil {
		return nil
	}
	if s.second == "" {
		refusal := fault.Denied.New("%s requires two people with %s permission: submit a request for a second person to approve", guarded, o).
			With("operation", o.String()).With("path", string(p))
		if system.CurrentFormat(s.r) >= 3 {
			refusal = refusal.With(DetailTwoPeople, string(guarded))
		}
		return refusal
	}
	other := subjectOf(s.r, s.now, &command.Caller{Principal: s.second})
	if allowed, _ := other.check(o, p); !allowed {
		return fault.Conflict.New("%s requires two people with %s permission, and %s does not have it", guarded, o, s.second)
	}
	return nil
}
