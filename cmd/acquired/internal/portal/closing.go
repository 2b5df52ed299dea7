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
		of.listedManager = r.Cells["manager"]
		if !of.isNeededBelow || hasStatus(r, noActiveAllocation) || len(p.clusters) > 0 {
			closed = append(closed, of)
		}
	}
	return closed
}

// planClosing ends the access through closed projects. Archiving includes the subprojects, so a project that
// they still need is kept off the clusters instead.
func (p *planner) planClosing(closed []*project) {
	for _, of := range slices.Backward(closed) {
		if len(p.clusters) > 0 && !of.isNeededBelow {
			p.planEmptying(of)
		}
		if of.isNeededBelow {
			p.planNoJobs(of, imported.Lists{imported.All: {imported.All}})
			continue
		}
		req := &pb.ChangeProjectRequest{Path: of.path, Archived: new(true)}
		p.addUnlisted(p.Projects, p.changeProject("archive "+of.path+": its row is not active", req))
		if p.Update {
			p.archiving = append(p.archiving, of.path)
		}
	}
}

// planEmptying removes the members, because an archived project keeps its Unix group, and can be unarchived.
func (p *planner) planEmptying(of *project) {
	if of.listedManager == PlaceholderManager && of.manager != PlaceholderManager {
		of.manager = PlaceholderManager
		req := &pb.ChangeProjectRequest{Path: of.path, Manager: PlaceholderManager}
		p.addUnlisted(p.Projects, p.changeProject("hand "+of.path+" to "+PlaceholderManager+": its row is not active", req))
	}
	p.planRemovals([]*project{of})
}
