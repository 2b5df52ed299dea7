package project

import (
	"cmp"
	"iter"

	"acquired/fsm/acl"
	"acquired/fsm/acl/past"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/selector"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxScanned is the maximum number of nodes that one page of a list scans.
const maxScanned = 100_000

// parsePage parses the cursor and the limit of a list. A cursor is the last path of the previous page.
func parsePage(cursor string, limit uint32) (after path.Path, pageSize int, err error) {
	pageSize, err = command.Lines(limit)
	if err != nil || cursor == "" {
		return "", pageSize, err
	}
	if after, err = path.Parse(cursor); err != nil {
		return "", 0, command.BadCursor(cursor)
	}
	return after, pageSize, nil
}

// requireView parses the path of a project, and requires View on it.
func requireView(name string) ([]command.Need, error) {
	p, err := parseProject(name)
	return []command.Need{{Operation: command.View, Path: p}}, err
}

func mayDescribe(_ kv.Reader, req *pb.DescribeProjectRequest) ([]command.Need, error) {
	return requireView(req.Path)
}

func describeProject(v *command.ReadView, req *pb.DescribeProjectRequest) (*pb.ProjectDescription, error) {
	p, err := parseProject(req.Path)
	if err != nil {
		return nil, err
	}
	proj, err := findProject(v, p)
	if err != nil {
		return nil, err
	}
	return toDescription(v, acl.NamesFor(v, &v.Caller, v.Time), &proj), nil
}

// toDescription converts a project to its API message.
func toDescription(r kv.Reader, names *acl.Names, p *project) *pb.ProjectDescription {
	manager, deputies := leadersOf(r, p.path)
	shown := &pb.ProjectDescription{
		Path: string(p.path), Title: p.title, Description: p.description, CreatedUnixNanos: p.created,
		Fields:  FieldsOf(r, tree.RefTo(r, p.path)),
		Manager: names.Of(manager), Members: uint32(countHolders(r, projectRole(p.path, memberRole))),
	}
	describeArchival(r, names, p.path, shown)
	for _, deputy := range deputies {
		shown.Deputies = append(shown.Deputies, names.Of(deputy))
	}
	return shown
}

// managerOf returns the manager of a project, or "" if it has none.
func managerOf(r kv.Reader, p path.Path) path.Path {
	manager, _ := leadersOf(r, p)
	return manager
}

func mayList(_ kv.Reader, req *pb.ProjectsRequest) (needs []command.Need, err error) {
	if _, _, err := parsePage(req.Cursor, req.Limit); err != nil {
		return nil, err
	}
	if req.Under == "" || req.Under == string(tree.Projects) {
		needs, _ = command.Public(nil, req)
	} else if needs, err = requireView(req.Under); err != nil {
		return nil, err
	}
	if req.Member != "" {
		p, err := identity.ParsePrincipal(req.Member)
		return append(needs, command.Need{Operation: command.View, Path: p, OrSelf: true}), err
	}
	return needs, nil
}

// listProjects returns a page of the projects that the caller may View.
func listProjects(v *command.ReadView, req *pb.ProjectsRequest) (*pb.ProjectsResponse, error) {
	after, pageSize, err := parsePage(req.Cursor, req.Limit)
	if err != nil {
		return nil, err
	}
	under, err := path.Parse(cmp.Or(req.Under, string(tree.Projects)))
	if err != nil {
		return nil, err
	}
	member, _ := path.Parse(req.Member)
	selection, err := selectByFields(v, req.Selector)
	if err != nil {
		return nil, err
	}
	containing, err := selector.ParseContaining(req.Containing)
	if err != nil {
		return nil, err
	}
	res := &pb.ProjectsResponse{Selected: req.Selector != ""}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	canView := acl.MayOne(v, &v.Caller, v.Time, command.View)
	scanned := 0
	for n := range candidateProjects(v, selection, under, after, member) {
		scanned++
		if scanned > maxScanned && len(res.Projects) == 0 {
			return nil, fault.Exhausted.New("the search stopped after %d projects below %s without finding one that you may View: use a narrower path, or list a member's projects", maxScanned, under)
		}
		proj, ok := projects.Get(v, n.Path)
		if !ok || !containing.Matches(string(n.Path), proj.title) || !canView(n.Path) {
			continue
		}
		if len(res.Projects) == pageSize || scanned > maxScanned {
			res.Cursor = res.Projects[len(res.Projects)-1].Path
			break
		}
		res.Projects = append(res.Projects, toDescription(v, names, &proj))
	}
	return res, nil
}

// candidateProjects yields, in order, the selected nodes at or below under that sort later than after. If member is
// set, it yields only that principal's projects.
func candidateProjects(r kv.Reader, selection tree.Selection, under, after, member path.Path) iter.Seq[*tree.Node] {
	if member == "" {
		return selection.Filter(r, tree.Subtree(r, under, after), under, after)
	}
	var paths []path.Path
	for _, applied := range identity.Applied(r, member) {
		if applied.Role.Base() == memberRole && tree.ProjectRoles.Covers(applied.Role) {
			paths = append(paths, tree.ProjectOf(applied.Role))
		}
	}
	return selection.Matching(tree.Among(r, paths, under, after))
}

func maySeeMembers(_ kv.Reader, req *pb.ProjectMembersRequest) ([]command.Need, error) {
	if _, _, err := parsePage(req.Cursor, req.Limit); err != nil {
		return nil, err
	}
	if req.Member != "" {
		if _, err := identity.ParsePrincipal(req.Member); err != nil {
			return nil, err
		}
	}
	return requireView(req.Project)
}

// listMembers returns a page of the members that the caller may View. Only administrators and the member
// see which identity source manages a membership.
func listMembers(v *command.ReadView, req *pb.ProjectMembersRequest) (*pb.ProjectMembersResponse, error) {
	p, err := parseProject(req.Project)
	if err != nil {
		return nil, err
	}
	after, pageSize, err := parsePage(req.Cursor, req.Limit)
	if err != nil {
		return nil, err
	}
	if _, err := findProject(v, p); err != nil {
		return nil, err
	}
	res := &pb.ProjectMembersResponse{}
	canView := acl.MayOne(v, &v.Caller, v.Time, command.View)
	isAdmin := acl.MayOne(v, &v.Caller, v.Time, command.Admin)(p)
	only, _ := path.Parse(req.Member)
	for principal := range identity.AppliedTo(v, projectRole(p, memberRole)) {
		isFilteredOut := req.Member != "" && principal != only
		if principal <= after || isFilteredOut || !canView(principal) {
			continue
		}
		if len(res.Members) == pageSize {
			res.Cursor = res.Members[pageSize-1].Principal
			break
		}
		shown := describeMember(v, principal, p)
		if isAdmin || principal == v.Caller.Principal {
			shown.GrantedBy, shown.MappedBy = sourcesOf(v, v.Hooks, principal, p)
		}
		res.Members = append(res.Members, shown)
	}
	return res, nil
}

func describeMember(v *command.ReadView, principal, p path.Path) *pb.ProjectMember {
	m := membershipOf(v, principal, p)
	shown := &pb.ProjectMember{Principal: string(principal), EndUnixNanos: m.end, Disabled: identity.Disabled(v, principal)}
	if m.inviter.Path != "" {
		shown.InvitedBy = past.Show(v, acl.NamesFor(v, &v.Caller, v.Time), m.inviter)
	}
	shown.DisplayName, _ = notify.ContactOf(v, principal, v.Time)
	for _, role := range rolesIn(v, principal, p) {
		name := roleName(role)
		if m.deputy && role.Base() == managerRole {
			name = "deputy"
		}
		shown.Roles = append(shown.Roles, name)
	}
	return shown
}
