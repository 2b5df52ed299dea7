package drive

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
)

// A share with somebody who is then a member of the drive's project works for her only while she is one. Otherwise a
// colleague's share would keep the files open to her after the project has removed her.

// memberShareFormat is the first format in which a share records which of its recipients are members.
const memberShareFormat = 10

// noteMembers records the recipients of a new share who are members of the drive's project.
func (s *share) noteMembers(tx *command.Tx, d *drive) {
	if tx.Format < memberShareFormat {
		return
	}
	role := memberRoleOf(tx, d.project)
	for _, ref := range s.with {
		isPrincipal := identity.IsPrincipal(ref.Find(tx))
		if isPrincipal && slices.Contains(identity.HeldRoles(tx, ref.Path, tx.Time), role.Path) {
			s.members = append(s.members, ref.NodeID)
			s.memberRole = role
		}
	}
}

// isFormerMember reports whether a recipient was a member when the share was created, and is none now.
func (s *share) isFormerMember(r kv.Reader, now int64, recipient tree.Ref) bool {
	if !slices.Contains(s.members, recipient.NodeID) {
		return false
	}
	principal, role := recipient.Find(r), s.memberRole.Find(r)
	return principal == nil || role == nil || !slices.Contains(identity.HeldRoles(r, principal.Path, now), role.Path)
}

// withoutFormerMembers returns the recipients for whom the share still works.
func (s *share) withoutFormerMembers(r kv.Reader, now int64) []tree.Ref {
	return slices.DeleteFunc(slices.Clone(s.with), func(ref tree.Ref) bool { return s.isFormerMember(r, now, ref) })
}

func (s *share) hasOnlyFormerMembers(r kv.Reader, now int64) bool {
	isCurrent := func(ref tree.Ref) bool { return !s.isFormerMember(r, now, ref) }
	return len(s.members) > 0 && !slices.ContainsFunc(s.with, isCurrent)
}
