package sourceapi

import (
	"slices"
	"strings"

	"acquired/fsm/identity"
	"acquired/fsm/source"
	"acquired/server/auth/idp"
)

const notInRequiredGroup = "the entry is in none of the groups of --require-group"

// admits reports whether an LDAP entry is in one of the source's required groups, or the source requires none. An
// ambiguous group name, which several groups share, admits only users who already exist and are enabled.
func (p *planner) admits(user idp.User) bool {
	if len(p.source.config.RequiredGroups) == 0 || p.source.Kind != source.LDAP { // idp.CheckRequirements checks the logins of providers
		return true
	}
	certain, doubtful := p.groupsOf(user)
	if slices.ContainsFunc(certain, p.isRequired) {
		return true
	}
	principal := p.source.Principal(p.tx, user.ID)
	return principal != "" && !identity.Disabled(p.tx, principal) && slices.ContainsFunc(doubtful, p.isRequired)
}

// isRequired reports whether a group's name or canonical DN is among the required groups.
func (p *planner) isRequired(group string) bool {
	return slices.ContainsFunc(p.source.config.RequiredGroups, func(required string) bool {
		if source.IsDN(required) {
			required = idp.CanonicalDN(required)
		}
		return strings.EqualFold(required, group)
	})
}
