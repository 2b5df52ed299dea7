// Package advice words the warnings that the command line and the console give after a setting was
// accepted that has no effect yet. The write has succeeded by then, so a failed lookup is no error.
// It also tells which files of a job were not stored.
package advice

import (
	"context"
	"fmt"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// maxProjects is how many of a principal's projects are searched for a role.
const maxProjects = 50

// projectRoles are the roles that Project.GiveRole grants. Each allows an action only if the principal holds the role
// both globally and in the project, and a table of actions names the role.
var projectRoles = []string{"developer", "netadmin", "sysadmin"}

// ProjectRole returns a warning that lists the steps that are still needed before a role that was granted in a project
// allows any action. It returns "" if none are needed.
func ProjectRole(ctx context.Context, c pb.ProjectClient, granted *pb.GiveRoleRequest) string {
	res, err := c.RolesOf(ctx, &pb.RolesOfRequest{Project: granted.Project, Principal: granted.Principal})
	if err != nil {
		return ""
	}
	var missing []string
	switch role := findRole(res, granted.Role); {
	case !role.GetGlobal():
		missing = append(missing, fmt.Sprintf("an admin grants the global role too (acquired role grant /role/%s %s)", granted.Role, granted.Principal))
	case !role.GetCounts():
		missing = append(missing, fmt.Sprintf("the principal is enabled (acquired identity enable %s)", granted.Principal))
	}
	hasAccess := slices.ContainsFunc(res.Roles, func(r *pb.RoleInProject) bool { return !slices.Contains(projectRoles, r.Role) })
	if !hasAccess {
		missing = append(missing, fmt.Sprintf("the principal is a member (acquired project member add %s %s)", granted.Project, granted.Principal))
	}
	return describeMissing(granted.Role, append(missing, missingActions(ctx, c, granted.Role)...))
}

// GlobalRoles returns the warnings of GlobalRole for the roles that a change has granted, or "".
func GlobalRoles(ctx context.Context, c pb.ProjectClient, req *pb.ChangeRequest) string {
	var warnings []string
	for _, change := range req.Changes {
		grant := change.GetAnnotate()
		if warning := GlobalRole(ctx, c, grant.GetAnnotation().GetRole().GetPath(), grant.GetPath()); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return strings.Join(warnings, "; ")
}

// GlobalRole returns a warning that lists the steps that are still needed before a global role such as /role/netadmin
// allows any action. It returns "" if none are needed.
func GlobalRole(ctx context.Context, c pb.ProjectClient, rolePath, principal string) string {
	role := strings.TrimPrefix(rolePath, "/role/")
	if !slices.Contains(projectRoles, role) {
		return ""
	}
	var missing []string
	if !hasProjectRole(ctx, c, role, principal) {
		missing = append(missing, fmt.Sprintf("a manager grants it to the member in a project too (acquired project role give PROJECT MEMBER %s)", role))
	}
	return describeMissing(role, append(missing, missingActions(ctx, c, role)...))
}

// hasProjectRole reports whether the principal has a role in one of its projects that the caller may View.
func hasProjectRole(ctx context.Context, c pb.ProjectClient, role, principal string) bool {
	listed, _ := c.Projects(ctx, &pb.ProjectsRequest{Member: principal, Limit: maxProjects})
	return slices.ContainsFunc(listed.GetProjects(), func(p *pb.ProjectDescription) bool {
		res, _ := c.RolesOf(ctx, &pb.RolesOfRequest{Project: p.Path, Principal: principal})
		return findRole(res, role).GetLocal()
	})
}

func findRole(res *pb.RolesOfResponse, name string) *pb.RoleInProject {
	for _, role := range res.GetRoles() {
		if role.Role == name {
			return role
		}
	}
	return nil
}

// missingActions returns the step of loading a table of actions, if no loaded table allows the role any action.
func missingActions(ctx context.Context, c pb.ProjectClient, role string) []string {
	res, err := c.Actions(ctx, &pb.ActionsRequest{})
	if err != nil {
		return nil
	}
	for _, action := range res.Actions {
		for _, guard := range action.Guards {
			if !guard.Deny && slices.Contains(guard.Names, role) {
				return nil
			}
		}
	}
	return []string{"an admin loads a table of actions that names it (acquired project actions load --help)"}
}

func describeMissing(role string, steps []string) string {
	if len(steps) == 0 {
		return ""
	}
	return role + " allows no action until " + strings.Join(steps, ", and ")
}
