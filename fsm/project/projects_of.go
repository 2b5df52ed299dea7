package project

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
)

// ProjectsOf returns the projects of which a principal is a member, in the order in which it joined them.
func ProjectsOf(r kv.Reader, principal path.Path) (all []path.Path) {
	for _, applied := range identity.Applied(r, principal) {
		if tree.ProjectRoles.Covers(applied.Role) && applied.Role.Base() == memberRole {
			suffix := applied.Role.Parent()[len(tree.ProjectRoles):]
			all = append(all, tree.Projects+suffix)
		}
	}
	return all
}
