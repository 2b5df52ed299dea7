package portal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"acquired/client"
	"acquired/cmd/acquired/importer/award"
	"acquired/cmd/acquired/importer/imported"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/sheet"
)

// maxProjectDescription is the cluster's limit, in bytes.
const maxProjectDescription = 4096

// project is a project's state in the cluster, with the changes that are planned for it.
type project struct {
	path, manager string
	// stored is nil for a new project.
	stored      *pb.ProjectDescription
	members     map[string]*pb.ProjectMember
	allocations []*pb.ProjectAllocation
	awards      []*awardRow
	// listedManager is the manager as written in the project's row.
	listedManager string
	// isMerged is set if several of the portal's projects share this project's Slurm account.
	isMerged bool
	// isOrphaned is set if the project keeps its manager, because the portal's manager has left.
	isOrphaned bool
	// isNeededBelow is set if the project is closed in the portal, but its subprojects must stay open.
	isNeededBelow bool
	// joining and leaving are the members that the plan adds and removes.
	joining, leaving []string
	annotations      []*pb.Annotation
	// jobsOn has the members whom active rows admit to each Slurm cluster.
	jobsOn imported.Lists
	// noJobs has the members whom the plan blocks from each cluster, or is nil if that does not change.
	noJobs imported.Lists
	// lastDays has the latest end of the project's awards without an amount, by resource name.
	lastDays map[string]string
}

func projectColumn() sheet.Column {
	return sheet.Column{Name: "project", Headings: []string{"projectname", "shortname", "slug", "account", "slurmaccount"}, Required: true}
}

func (p *planner) projectColumns() []sheet.Column {
	name := projectColumn()
	name.Headings = append(name.Headings, "name")
	columns := []sheet.Column{
		name,
		{Name: "manager", Headings: []string{"pi", "piusername", "principalinvestigator", "owner"}, Required: true},
		{Name: "title", Headings: []string{"projecttitle"}},
		{Name: "description", Headings: []string{"abstract"}},
	}
	for _, f := range p.fields {
		columns = append(columns, sheet.Column{Name: fieldColumn(f), Headings: []string{sheet.Normalize(f.Name), sheet.Normalize(f.Label)}})
	}
	return columns
}

// fieldColumn returns the column name for a site-defined field. The prefix prevents a clash with other
// columns.
func fieldColumn(f *pb.ProjectFieldDefinition) string { return "field " + f.Name }

// parseProject reads the column "project". Some portals export only a title there.
func parseProject(r row) (string, error) {
	cell := r.Cells["project"]
	name, err := pathBelow("/project", "project", cell)
	if err != nil && strings.Contains(cell, " ") {
		return "", fmt.Errorf(`%w: the "project" column must be a short name; put the long one in the "title" column of --projects`, err)
	}
	return name, err
}

// projectPath returns the path of a row's project, or "" if it is invalid.
func projectPath(r row) string {
	name, _ := parseProject(r)
	return name
}

// find loads and caches a project. It returns nil if the project neither exists nor is created by a row.
func (p *planner) find(ctx context.Context, name string) (*project, error) {
	if found, known := p.projects[name]; known {
		return found, nil
	}
	stored, err := p.client.Project.Describe(ctx, &pb.DescribeProjectRequest{Path: name})
	if errors.Is(err, fault.NotFound) {
		p.projects[name] = nil
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	found := &project{path: name, manager: stored.Manager, stored: stored, members: make(map[string]*pb.ProjectMember)}
	for page, err := range client.Pages(ctx, p.client.Project.Members, &pb.ProjectMembersRequest{Project: name, Limit: 1000}) {
		if err != nil {
			return nil, err
		}
		for _, m := range page.Members {
			found.members[m.Principal] = m
		}
	}
	node, err := p.client.Acl.Describe(ctx, &pb.DescribeRequest{Path: name})
	if err != nil {
		return nil, err
	}
	found.annotations = node.Annotations
	found.allocations, err = award.List(ctx, p.client, name)
	if err != nil {
		return nil, err
	}
	p.projects[name] = found
	return found, nil
}

// isArchived reports whether a project is archived, or would be created in one that is.
func (p *planner) isArchived(ctx context.Context, name string) bool {
	for ; strings.HasPrefix(name, "/project/"); name = path.Dir(name) {
		found, err := p.find(ctx, name)
		if err != nil {
			return false // planning reports it for the row
		}
		if found != nil {
			return found.stored.GetArchivedUnixNanos() != 0 && !p.reopened[cmp.Or(found.stored.ArchivedWith, name)]
		}
	}
	return false
}

// projectOf returns the project of a member's or an allocation's row, if the caller may change it.
func (p *planner) projectOf(ctx context.Context, r row) (*project, error) {
	name, err := parseProject(r)
	if err != nil {
		return nil, err
	}
	found, err := p.find(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case found == nil:
		return nil, fmt.Errorf("%s does not exist, and no row of --projects creates it", name)
	case found.stored != nil:
		err = p.checkPermission(ctx, "Admin", name)
	}
	return found, err
}

// planProject validates a row of --projects, and plans to create or update its project.
func (p *planner) planProject(ctx context.Context, r row) (Outcome, error) {
	name, err := parseProject(r)
	if err != nil {
		return Outcome{}, err
	}
	if p.hasLeft(r, "manager") {
		return p.planWithoutManager(ctx, r, name)
	}
	if err := p.checkNotDuplicate(r, name); err != nil {
		if first := p.projects[name]; first != nil && r.isExported() && first.listedManager == r.Cells["manager"] {
			first.isMerged = true
			return Outcome{Result: skipped, Detail: err.Error() + ", with the same manager, so they become one project"}, nil
		}
		return Outcome{}, err
	}
	existing, err := p.find(ctx, name)
	if err != nil {
		return Outcome{}, err
	}
	manager, errManager := p.personIn(r, "manager")
	req := &pb.CreateProjectRequest{Path: name, Manager: manager.GetPath(), Title: r.Cells["title"], Description: r.Cells["description"]}
	if r.isExported() && len(req.Description) > maxProjectDescription {
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s:%d: the description is not imported, because it has over %d bytes", r.file, r.Line, maxProjectDescription))
		req.Description = ""
	}
	problems := []error{
		errManager,
		checkText("title", req.Title, 256),
		checkLength("description", req.Description, maxProjectDescription),
		p.addFields(r, req, existing),
	}
	if existing != nil {
		existing.listedManager = r.Cells["manager"]
		if err := errors.Join(problems...); err != nil {
			return Outcome{}, err
		}
		return p.compareProject(ctx, existing, req)
	}
	// Record the project even if its row is invalid, so that its members' rows are still checked.
	p.projects[name] = &project{path: name, manager: req.Manager, listedManager: r.Cells["manager"], members: map[string]*pb.ProjectMember{req.Manager: {}}}
	if err := errors.Join(append(problems, p.checkPlace(ctx, name))...); err != nil {
		return Outcome{}, err
	}
	create := func(ctx context.Context, projects pb.ProjectClient) error {
		if err := p.ensurePlaceholder(ctx, req.Manager); err != nil {
			return err
		}
		return imported.CreateProject(ctx, projects, req)
	}
	return Outcome{Result: toChange, Detail: fmt.Sprintf("create %s, managed by %s", name, manager.Login), addition: create}, nil
}

// ensurePlaceholder creates the principal PlaceholderManager, if it is the given manager.
func (p *planner) ensurePlaceholder(ctx context.Context, manager string) error {
	if manager != PlaceholderManager {
		return nil
	}
	return imported.EnsurePrincipal(ctx, p.client, manager)
}

// planWithoutManager skips a row whose manager has left. If an earlier import has funded the project, its members
// and allocations are still compared.
func (p *planner) planWithoutManager(ctx context.Context, r row, name string) (Outcome, error) {
	existing, err := p.find(ctx, name)
	if existing != nil && slices.ContainsFunc(existing.allocations, award.FromPortal) {
		existing.isOrphaned = true
	}
	return Outcome{Result: skipped, Detail: fmt.Sprintf("its manager %s is not a user here: add that user, or name another manager", r.Cells["manager"])}, err
}

// checkPlace checks that a project can be created at a path.
func (p *planner) checkPlace(ctx context.Context, name string) error {
	if strings.Count(name, "/") > 9 || strings.Contains(name, "/+") {
		return fmt.Errorf(`%s: a project path must have at most 8 segments, and none may start with "+"`, name)
	}
	above := path.Dir(name)
	if above != "/project" {
		switch parent, err := p.find(ctx, above); {
		case err != nil:
			return err
		case parent == nil:
			return fmt.Errorf("its parent %s does not exist, and no row creates it", above)
		case parent.stored == nil:
			return nil
		}
	}
	return p.checkPermission(ctx, "Write", above)
}

// addFields validates a row's site-defined fields, and adds them to req. It checks only new values against a
// field's choices, because a stored value may predate them.
func (p *planner) addFields(r row, req *pb.CreateProjectRequest, existing *project) (err error) {
	for _, f := range p.fields {
		value := r.Cells[fieldColumn(f)]
		if value == "" {
			continue
		}
		isWritten := existing == nil || p.Update && value != existing.fieldValue(f.Name)
		if isWritten && len(f.Choices) > 0 && !slices.Contains(f.Choices, value) {
			err = errors.Join(err, fmt.Errorf(`%s: %q is not one of its choices: see "acquired project field list"`, f.Name, value))
		}
		err = errors.Join(err, checkText(f.Name, value, 255))
		req.Fields = append(req.Fields, &pb.ProjectField{Name: f.Name, Value: value})
	}
	return err
}

func checkText(column, text string, most int) error {
	if strings.ContainsFunc(text, unicode.IsControl) {
		return fmt.Errorf("%s: it must be one line, without tabs", column)
	}
	return checkLength(column, text, most)
}

func checkLength(column, text string, most int) error {
	if len(text) > most {
		return fmt.Errorf("%s: too long: it has %d bytes, and the limit is %d", column, len(text), most)
	}
	return nil
}
