package acl

import (
	"slices"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// tagEmail is the annotation that holds a principal's e-mail address.
const tagEmail = "email"

// SeesAddress reports whether the caller of a query may see a principal's e-mail address. Every query
// that returns one follows this rule. The audit log is stricter: it requires Read on the principal.
func SeesAddress(v *command.Reading, p path.Path) bool {
	who := callerOf(v)
	return who.seesAddress(p)
}

// seesAddress is true for the principal itself, for those with Read or Admin on it, and for the
// members and admins of its projects.
func (s *subject) seesAddress(p path.Path) bool {
	if s.operator || p == s.principal {
		return true
	}
	if !s.mayView(p) {
		return false
	}
	if s.wouldAllow(command.Read, p) || s.wouldAllow(command.Admin, p) {
		return true
	}
	own := identity.Applied(s.r, s.principal)
	for _, membership := range identity.Applied(s.r, p) {
		role := membership.Role
		if !membership.InForce(s.now) || !tree.ProjectRoles.Covers(role) || role.Base() != tree.MemberRole {
			continue
		}
		shared := slices.ContainsFunc(own, func(one identity.AppliedRole) bool { return one.Role == role && one.InForce(s.now) })
		if shared || s.wouldAllow(command.Admin, tree.ProjectOf(role)) {
			return true
		}
	}
	return false
}

// visibleText returns a text annotation of the node as the subject may see it, or false if it is hidden.
func (s *subject) visibleText(p path.Path, text tree.Text) (string, bool) {
	// ssh-keygen writes user@host as a key's comment, and many people put their address there.
	var key []string
	if text.Tag == tree.TagSSHKey {
		key = strings.Fields(text.Text)
	}
	inComment := len(key) > 2 && strings.Contains(strings.Join(key[2:], " "), "@")
	switch {
	case text.Tag != tagEmail && !inComment, !identity.IsPrincipal(tree.Find(s.r, p)), s.seesAddress(p):
		return text.Text, true
	case inComment:
		return key[0] + " " + key[1], true
	}
	return "", false
}
