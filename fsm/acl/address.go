package acl

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
)

// tagEmail is the annotation that holds a principal's e-mail address.
const tagEmail = "email"

// SeesAddress reports whether the caller of a query may see a principal's e-mail address. Every query
// that returns one follows this rule. The audit log is stricter: it requires Read on the principal.
func SeesAddress(v *command.ReadView, p path.Path) bool {
	who := callerOf(v)
	return who.seesAddress(p)
}

// seesAddress reports whether the subject may see the e-mail address of the principal p. Operators and p itself
// always may. Other subjects need View on p. They also need Read or Admin on p, or must be a member or an admin of
// one of p's projects.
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
	ownRoles := identity.Applied(s.r, s.principal)
	for _, membership := range identity.Applied(s.r, p) {
		role := membership.Role
		if !membership.InForce(s.now) || !tree.ProjectRoles.Covers(role) || role.Base() != tree.MemberRole {
			continue
		}
		inSameProject := slices.ContainsFunc(ownRoles, func(own identity.AppliedRole) bool { return own.Role == role && own.InForce(s.now) })
		if inSameProject || s.wouldAllow(command.Admin, tree.ProjectOf(role)) {
			return true
		}
	}
	return false
}

// visibleText returns a text annotation of the node at p, redacted for s. If the node is a principal whose
// e-mail address s may not see, the email annotation is hidden (the result is false), and an SSH key loses
// its comment if the comment contains an @. Everything else is returned unchanged.
func (s *subject) visibleText(p path.Path, text tree.Text) (string, bool) {
	// An SSH key has the form "type base64 comment". ssh-keygen writes user@host as the comment, and many
	// people put their e-mail address there.
	var keyFields []string
	if text.Tag == tree.TagSSHKey {
		keyFields = strings.Fields(text.Text)
	}
	addressInKeyComment := len(keyFields) > 2 && strings.Contains(strings.Join(keyFields[2:], " "), "@")
	switch {
	case text.Tag != tagEmail && !addressInKeyComment, !identity.IsPrincipal(tree.Find(s.r, p)), s.seesAddress(p):
		// Nothing to hide: the text has no address, the node is not a principal, or s may see the address.
		return text.Text, true
	case addressInKeyComment:
		return keyFields[0] + " " + keyFields[1], true
	}
	return "", false
}
