package portal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/importer/imported"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/sheet"
)

func memberColumns() []sheet.Column {
	return []sheet.Column{
		projectColumn(),
		{Name: "user", Headings: []string{"username", "login", "member", "person"}, Required: true},
		{Name: "role"},
		{Name: jobsColumn, Headings: []string{"jobson"}},
		{Name: "end", Headings: []string{"enddate", "until", "lastday", "expires"}},
	}
}

// managesProject reports whether a role is that of the manager or a deputy.
func managesProject(role string) (bool, error) {
	switch sheet.Normalize(role) {
	case "", "member", "user":
		return false, nil
	case "deputy", "manager", "pi":
		return true, nil
	}
	return false, fmt.Errorf("role %q: expected member, user, deputy, manager or PI", role)
}

// planMember validates a row of --members, and compares it with the project.
func (p *planner) planMember(ctx context.Context, r row) (Outcome, error) {
	proj, errProject := p.projectOf(ctx, r)
	user, errUser := p.personIn(r, "user")
	if p.hasLeft(r, "user") {
		return Outcome{Result: skipped, Detail: errUser.Error()}, nil
	}
	deputy, errRole := managesProject(r.Cells["role"])
	lastDay, errEnd := p.dayIn(r, "end")
	if errEnd == nil && !lastDay.IsZero() && !lastDay.AddDate(0, 0, 1).After(p.now) {
		return Outcome{Result: skipped, Detail: "the membership ended on " + lastDay.Format(time.DateOnly)}, nil
	}
	if err := errors.Join(errProject, errUser, errRole, errEnd); err != nil {
		return Outcome{}, err
	}
	if strings.ContainsFunc(r.Cells[jobsColumn], unicode.IsSpace) {
		return Outcome{}, fmt.Errorf("%s: expected the name of one Slurm cluster", jobsColumn)
	}
	isNewCluster := proj.admit(r.Cells[jobsColumn], user.Path)
	if err := p.checkNotDuplicate(r, membership(user.Path, proj.path)); err != nil {
		if isNewCluster {
			return Outcome{Result: unchanged, Detail: err.Error() + ", for another cluster"}, nil
		}
		if proj.isMerged {
			return Outcome{Result: skipped, Detail: err.Error()}, nil
		}
		return Outcome{}, err
	}
	return p.compareMember(r, proj, user, deputy, lastDay), nil
}

// compareMember compares a valid row with the membership that the project has, if any.
func (p *planner) compareMember(r row, proj *project, user *pb.Person, deputy bool, lastDay time.Time) Outcome {
	var end int64
	detail := fmt.Sprintf("add %s to %s", user.Login, proj.path)
	if !lastDay.IsZero() {
		end = lastDay.AddDate(0, 0, 1).UnixNano()
		detail += " until " + lastDay.Format(time.DateOnly)
	}
	existing := proj.members[user.Path]
	add := func(ctx context.Context, projects pb.ProjectClient) (err error) {
		if existing == nil {
			err = imported.AddMember(ctx, projects, &pb.AddMemberRequest{Project: proj.path, Principal: user.Path, EndUnixNanos: end})
		}
		return err
	}
	switch {
	case user.Path == proj.manager:
		return Outcome{Result: unchanged, Detail: user.Login + " manages " + proj.path}
	case user.Disabled:
		return Outcome{Result: skipped, Detail: user.Login + " is disabled"}
	case existing == nil && p.leavers.HasLeft(user.Path, proj.path):
		return Outcome{Result: skipped, Detail: user.Login + " has left the directory's group for " + proj.path}
	case existing == nil && !deputy:
		proj.joining = append(proj.joining, user.Path)
		return Outcome{Result: toChange, Detail: detail, addition: add}
	case deputy && !isDeputy(existing) && (existing == nil || !p.Update):
		proj.joining = append(proj.joining, user.Path)
		return Outcome{Result: toChange, Detail: detail + " as a deputy", addition: func(ctx context.Context, projects pb.ProjectClient) error {
			if err := add(ctx, projects); err != nil { // ChangeMember would add the member too, but would send an e-mail
				return err
			}
			_, err := projects.ChangeMember(ctx, &pb.ChangeMemberRequest{Project: proj.path, Principal: user.Path, Deputy: new(true)})
			return err
		}}
	}
	change := &pb.ChangeMemberRequest{Project: proj.path, Principal: user.Path}
	if r.hasColumn("role") && deputy != isDeputy(existing) {
		change.Deputy = &deputy
	}
	if existing.GrantedBy != "" && end != 0 && end != existing.EndUnixNanos {
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s:%d: the end is not imported, because %s is a member through a group of the source %s", r.file, r.Line, user.Login, existing.GrantedBy))
	} else if r.hasColumn("end") && end != existing.EndUnixNanos {
		change.EndUnixNanos = &end
	}
	return p.changeMember(user.Login, change)
}

func membership(user, project string) string { return user + " in " + project }

func isDeputy(m *pb.ProjectMember) bool { return slices.Contains(m.GetRoles(), "deputy") }

// changeMember returns the outcome for a change to an existing membership.
func (p *planner) changeMember(login string, req *pb.ChangeMemberRequest) Outcome {
	var differing []string
	if req.GetDeputy() {
		differing = append(differing, "a deputy")
	} else if req.Deputy != nil {
		differing = append(differing, "no longer a deputy")
	}
	if end := req.GetEndUnixNanos(); end != 0 {
		differing = append(differing, "last day "+time.Unix(0, end-1).UTC().Format(time.DateOnly))
	} else if req.EndUnixNanos != nil {
		differing = append(differing, "no last day")
	}
	if len(differing) == 0 {
		return Outcome{Result: unchanged, Detail: login + " is in " + req.Project}
	}
	return p.difference("change "+membership(login, req.Project)+": "+strings.Join(differing, ", "), func(ctx context.Context) error {
		res, err := p.client.Project.ChangeMember(ctx, req)
		p.addEffects(membership(login, req.Project), res.GetEffects())
		return err
	})
}

// planRemovals plans to remove the members without an active row. It keeps workloads and members from a
// directory's groups, which never came from a portal.
func (p *planner) planRemovals(projects []*project) {
	for _, proj := range projects {
		for _, principal := range slices.Sorted(maps.Keys(proj.members)) {
			_, isListed := p.seen[membership(principal, proj.path)]
			isForeign := !isUser(principal) && principal != PlaceholderManager || proj.members[principal].GrantedBy != ""
			if isListed || isForeign || principal == proj.manager {
				continue
			}
			if p.Update {
				proj.leaving = append(proj.leaving, principal)
			}
			detail := fmt.Sprintf("remove %s from %s: no active row lists this member", path.Base(principal), proj.path)
			p.addUnlisted(p.Members, p.difference(detail, func(ctx context.Context) error {
				res, err := p.client.Project.RemoveMember(ctx, &pb.RemoveMemberRequest{Project: proj.path, Principal: principal})
				p.addEffects(membership(path.Base(principal), proj.path), res.GetEffects())
				return err
			}))
		}
	}
}

// membersTag marks a project whose members were made to match the portal's by an update.
const membersTag = "members-from"

// DecidesMembers reports whether a project with these annotations has its members from the portal. Slurm
// often keeps users whom the portal has removed, and "slurm import" must not bring them back.
func DecidesMembers(annotations []*pb.Annotation) bool {
	return slices.ContainsFunc(annotations, func(a *pb.Annotation) bool { return a.Tag == membersTag })
}

// IsFromPortal reports whether "project import" has left an annotation on a project.
func IsFromPortal(annotations []*pb.Annotation) bool {
	return DecidesMembers(annotations) || len(imported.ParseLists(annotations, imported.NoJobsTag)) > 0
}

// planMarks adds membersTag to the projects that lack it, in one step of the plan.
func (p *planner) planMarks(projects []*project) {
	var changes []*pb.Change
	for _, proj := range projects {
		if !DecidesMembers(proj.annotations) {
			mark := &pb.Annotation{Tag: membersTag, Content: &pb.Annotation_Text{Text: "portal"}}
			changes = append(changes, &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: proj.path, Annotation: mark}}})
		}
	}
	if len(changes) == 0 {
		return
	}
	detail := "mark " + cli.Count(len(changes), "project") + ", so that slurm import adds no members"
	p.addUnlisted(p.Members, p.difference(detail, func(ctx context.Context) error {
		for chunk := range slices.Chunk(changes, 50) {
			if _, err := p.client.Acl.Change(ctx, &pb.ChangeRequest{Changes: chunk}); err != nil {
				return err
			}
		}
		return nil
	}))
}
