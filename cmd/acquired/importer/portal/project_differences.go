package portal

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"acquired/cmd/acquired/importer/award"
	"acquired/cmd/acquired/importer/imported"
	pb "acquired/proto/acquired/v1"
)

func isUser(principal string) bool { return strings.HasPrefix(principal, "/user/") }

// isSameProject reports whether an existing project is the one that a row means. An unrelated project with the
// same name must not get the row's members and money.
func (p *planner) isSameProject(existing *project, manager string) bool {
	if existing.members[manager] != nil || existing.manager == PlaceholderManager || p.foundByAccount[existing.path] {
		return true
	}
	if manager == PlaceholderManager && IsFromPortal(existing.annotations) {
		return true
	}
	// The portal may have a new manager, who then replaces the present one.
	return p.everMember[[2]string{existing.path, existing.manager}] || p.Update && slices.ContainsFunc(existing.allocations, award.FromPortal)
}

// compareProject compares an existing project with the one that its row would create. An empty cell changes nothing.
func (p *planner) compareProject(ctx context.Context, existing *project, wanted *pb.CreateProjectRequest) (Outcome, error) {
	if !p.isSameProject(existing, wanted.Manager) {
		return Outcome{}, fmt.Errorf("project %s already exists, and the row's manager %s is not a member: rename the row's project or, if it is the same project, add that member first", wanted.Path, wanted.Manager)
	}
	req, differing := changeFor(existing, wanted)
	if len(differing) == 0 {
		return Outcome{Result: unchanged, Detail: wanted.Path + " exists"}, nil
	}
	if p.Update {
		if err := p.checkPermission(ctx, "Admin", wanted.Path); err != nil {
			return Outcome{}, err
		}
		existing.manager = wanted.Manager
		existing.joining = append(existing.joining, wanted.Manager)
	} else if existing.members[wanted.Manager] == nil && existing.manager != PlaceholderManager {
		p.leftOut[wanted.Path] = true // it may be an unrelated project, so skip its members and allocations
	}
	return p.changeProject("change "+wanted.Path+": "+strings.Join(differing, ", "), req), nil
}

// changeFor returns the request that updates a project to match its row, and a description of each difference.
func changeFor(existing *project, wanted *pb.CreateProjectRequest) (req *pb.ChangeProjectRequest, differing []string) {
	req = &pb.ChangeProjectRequest{Path: wanted.Path}
	if wanted.Manager != existing.manager {
		req.Manager = wanted.Manager
		differing = append(differing, "manager "+path.Base(wanted.Manager)+" instead of "+path.Base(existing.manager))
	}
	if wanted.Title != "" && wanted.Title != existing.stored.Title {
		req.Title = &wanted.Title
		differing = append(differing, fmt.Sprintf("title %q", wanted.Title))
	}
	if wanted.Description != "" && wanted.Description != existing.stored.Description {
		req.Description = &wanted.Description
		differing = append(differing, "another description")
	}
	for _, f := range wanted.Fields {
		if f.Value != existing.fieldValue(f.Name) {
			req.Fields = append(req.Fields, f)
			differing = append(differing, fmt.Sprintf("%s %q", f.Name, f.Value))
		}
	}
	return req, differing
}

func (proj *project) fieldValue(name string) string {
	for _, f := range proj.stored.GetFields() {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}

func (p *planner) changeProject(detail string, req *pb.ChangeProjectRequest) Outcome {
	return p.difference(detail, func(ctx context.Context) error { return p.applyChange(ctx, req) })
}

func (p *planner) applyChange(ctx context.Context, req *pb.ChangeProjectRequest) error {
	if err := p.ensurePlaceholder(ctx, req.Manager); err != nil {
		return err
	}
	if req.Manager != "" && p.projects[req.Path].members[req.Manager] == nil { // Change would add the member too, but not as imported
		if err := imported.AddMember(ctx, p.client.Project, &pb.AddMemberRequest{Project: req.Path, Principal: req.Manager}); err != nil {
			return err
		}
	}
	res, err := p.client.Project.Change(ctx, req)
	p.addEffects("the former manager of "+req.Path, res.GetEffects())
	return err
}

// planReopening plans to unarchive the projects that are active in the portal. rows must have parents first.
func (p *planner) planReopening(ctx context.Context, rows []row) {
	for _, r := range rows {
		name := projectPath(r)
		if !r.isExported() || !isActive(r) || !p.isArchived(ctx, name) || p.isArchived(ctx, path.Dir(name)) {
			continue
		}
		proj, err := p.projectOf(ctx, r)
		if isFatal(ctx, err) {
			p.lookupErr = cmp.Or(err, ctx.Err())
		}
		manager := p.people[r.Cells["manager"]].GetPerson()
		if err != nil || manager == nil || !p.isSameProject(proj, manager.Path) {
			continue
		}
		req := &pb.ChangeProjectRequest{Path: name, Archived: new(false)}
		p.addUnlisted(p.Projects, p.changeProject("unarchive "+name+": its row is active", req))
		p.reopened[name] = p.Update
	}
}
