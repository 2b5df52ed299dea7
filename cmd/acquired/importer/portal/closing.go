package portal

import (
	"context"
	"slices"
	"strings"

	"acquired/cmd/acquired/importer/imported"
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
		proj := p.changeableProject(ctx, r)
		if proj == nil || slices.Contains(closed, proj) {
			continue
		}
		manager := p.people[r.Cells["manager"]].GetPerson().GetPath()
		if !p.isSameProject(proj, manager) {
			continue
		}
		isBelow := func(other string) bool { return strings.HasPrefix(other, name+"/") }
		hasSubaccounts := slices.ContainsFunc(p.accounts.Accounts, func(a *pb.SchedulerAccount) bool { return isBelow(a.Project) })
		proj.isNeededBelow = slices.ContainsFunc(active, isBelow) || hasStatus(r, noActiveAllocation) && hasSubaccounts
		proj.listedManager = r.Cells["manager"]
		if !proj.isNeededBelow || hasStatus(r, noActiveAllocation) || len(p.clusters) > 0 {
			closed = append(closed, proj)
		}
	}
	return closed
}

// planClosing ends the access that closed projects give, normally by archiving them. Archiving includes the
// subprojects, so a project with subprojects that are still needed is only blocked from submitting jobs.
func (p *planner) planClosing(closed []*project) {
	for _, proj := range slices.Backward(closed) {
		if len(p.clusters) > 0 && !proj.isNeededBelow {
			p.planEmptying(proj)
		}
		if proj.isNeededBelow {
			p.planNoJobs(proj, imported.Lists{imported.All: {imported.All}})
			continue
		}
		req := &pb.ChangeProjectRequest{Path: proj.path, Archived: new(true)}
		p.addUnlisted(p.Projects, p.changeProject("archive "+proj.path+": its row is not active", req))
		if p.Update {
			p.archiving = append(p.archiving, proj.path)
		}
	}
}

// planEmptying removes a closed project's members, because an archived project keeps its Unix group and can be
// unarchived.
func (p *planner) planEmptying(proj *project) {
	if proj.listedManager == PlaceholderManager && proj.manager != PlaceholderManager {
		proj.manager = PlaceholderManager
		req := &pb.ChangeProjectRequest{Path: proj.path, Manager: PlaceholderManager}
		p.addUnlisted(p.Projects, p.changeProject("hand "+proj.path+" to "+PlaceholderManager+": its row is not active", req))
	}
	p.planRemovals([]*project{proj})
}
