package portal

import (
	"context"
	"slices"
	"strings"

	"acquired/cmd/acquired/internal/imported"
	pb "acquired/proto/acquired/v1"
)

// closedProjects returns the existing projects that are no longer active in the portal, parents first.
func (p *planner) closedProjects(ctx context.Context, rows []row) (closed []*project) {
	var active []string
	for _, r := range rows {
		if isActive(r) {
			active = append(active, projectPath(r))
		}
	}
	for _, r := range rows {
		name := projectPath(r)
		if !isInactive(r) || !p.leftOut[name] || slices.Contains(active, name) {
			continue
		}
		of := p.changeableProject(ctx, r)
		if of == nil || slices.Contains(closed, of) || !p.isSameProject(of, p.people[r.Cells["manager"]].GetPerson().GetPath()) {
			continue
		}
		isBelow := func(other string) bool { return strings.HasPrefix(other, name+"/") }
		hasSubaccounts := slices.ContainsFunc(p.accounts.Accounts, func(a *pb.SchedulerAccount) bool { return isBelow(a.Project) })
		of.isNeededBelow = slices.ContainsFunc(active, isBelow) || hasStatus(r, noActiveAllocation) && hasSubaccounts
		if !of.isNeededBelow || p.Members.Name != "" {
			closed = append(closed, of)
		}
	}
	return closed
}

// planClosing ends the access through closed projects. Archiving includes the subprojects, so a project that
// they still need loses its members instead.
func (p *planner) planClosing(closed []*project) {
	for _, of := range slices.Backward(closed) {
		if of.isNeededBelow {
			p.planEmptying(of)
			continue
		}
		req := &pb.ChangeProjectRequest{Path: of.path, Archived: new(true)}
		p.addUnlisted(p.Projects, p.changeProject("archive "+of.path+": its row is not active", req))
		if p.Update {
			p.archiving = append(p.archiving, of.path)
		}
	}
}

func (p *planner) planEmptying(of *project) {
	if of.manager != PlaceholderManager {
		of.manager = PlaceholderManager
		detail := "hand " + of.path + " to " + PlaceholderManager + ": its row is not active, but its subprojects need it"
		p.addUnlisted(p.Projects, p.difference(detail, func(ctx context.Context) error {
			if err := imported.EnsurePrincipal(ctx, p.client, PlaceholderManager); err != nil {
				return err
			}
			return p.applyChange(ctx, &pb.ChangeProjectRequest{Path: of.path, Manager: PlaceholderManager})
		}))
	}
	p.planRemovals([]*project{of})
}
