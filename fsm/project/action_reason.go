package project

import (
	"fmt"
	"slices"
	"strings"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// Reasons contain only names from the table of actions, which is public, so they reveal no path.
const (
	reasonDisabled = "the principal is disabled"
	reasonNoMember = "the principal is not a member of the project (project member add)"
)

// explainAction returns why May allows or denies an action.
func (p *Person) explainAction(r kv.Reader, name string, owner path.Path) string {
	if p.superuser {
		return "cloudadmin and operators may perform every action"
	}
	a, isListed := actions.Get(r, kv.StringKey(name))
	if !isListed {
		service, _, _ := strings.Cut(name, "/")
		if !HasActions(r, service) {
			return fmt.Sprintf("no actions are loaded for %s (project actions load)", service)
		}
		return fmt.Sprintf("the table of %s has no such action (project actions list)", service)
	}
	failed := p.failedGuard(&a, owner)
	if failed == nil {
		return p.explainAllowed(&a, owner)
	}
	if denied, matches := p.matchingName(failed, owner); matches {
		return "it is denied to " + denied
	}
	if slices.Equal(failed.names, []string{nameNone}) {
		return "only cloudadmin may perform it"
	}
	parts := []string{"it requires " + strings.Join(failed.names, " or ")}
	for _, required := range failed.names {
		if missing := p.explainMissing(required, owner); missing != "" {
			parts = append(parts, missing)
		}
	}
	return strings.Join(parts, "; ")
}

func (p *Person) explainAllowed(a *action, owner path.Path) string {
	var matched []string
	for _, g := range a.guards {
		if name, matches := p.matchingName(&g, owner); matches {
			matched = append(matched, name)
		}
	}
	if len(matched) == 0 {
		return "no rule denies it"
	}
	return "it is allowed to " + strings.Join(matched, " and ")
}

// explainMissing returns why a guard's name does not apply to the principal, or "" if that is obvious.
func (p *Person) explainMissing(name string, owner path.Path) string {
	switch {
	case name == nameOwner && owner == "":
		return "no owner was given"
	case !slices.Contains(localRoles, name):
		return ""
	case p.holds(globalRole(name)):
		return fmt.Sprintf("the project role %s is missing (project role give)", name)
	case p.holds(projectRole(p.project, "+"+name)):
		return fmt.Sprintf("the global role %s is missing (acl grant)", name)
	}
	return fmt.Sprintf("%s is missing both as a global role (acl grant) and in the project (project role give)", name)
}
