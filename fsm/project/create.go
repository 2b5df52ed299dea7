package project

import (
	"cmp"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// mayCreate requires Write on the parent path, and View on the manager and on each member.
func mayCreate(r kv.Reader, req *pb.CreateProjectRequest) ([]command.Need, error) {
	p, err := parseProject(req.Path)
	if err != nil {
		return nil, err
	}
	if err := checkName(p); err != nil {
		return nil, err
	}
	if err := cmp.Or(checkTexts(req.Title, req.Description), checkValues(r, req.Fields)); err != nil {
		return nil, err
	}
	switch {
	case req.Manager == "":
		return nil, fault.Invalid.New("project %s needs a manager", p)
	case len(req.Members) > MaxNamed:
		return nil, fault.Invalid.New("too many members: %d given, and the limit is %d per call; add the others later", len(req.Members), MaxNamed)
	}
	needs := []command.Need{{Operation: command.Write, Path: p.Parent()}}
	for _, name := range slices.Concat([]string{req.Manager}, req.Members) {
		principal, err := identity.ParsePrincipal(name)
		if err != nil {
			return nil, err
		}
		needs = append(needs, command.Need{Operation: command.View, Path: principal, OrSelf: true})
	}
	return needs, nil
}

func checkTexts(title, description string) error {
	switch {
	case len(title) > MaxTitle:
		return fault.Invalid.New("the title is too long: it has %[2]d bytes, and the limit is %[1]d", MaxTitle, len(title))
	case len(description) > MaxDescription:
		return fault.Invalid.New("the description is too long: it has %[2]d bytes, and the limit is %[1]d", MaxDescription, len(description))
	}
	return nil
}

// AfterCreate is called after a project is created. An error refuses the project.
//
// Deprecated: Set Hooks.CreateProject in the fsm.Domain.
var AfterCreate []func(tx *command.Tx, req *pb.CreateProjectRequest) error

// createProject is the body of Create. If the caller's Write permission expires, so do the initial memberships.
func createProject(tx *command.Tx, req *pb.CreateProjectRequest) (*pb.CreateProjectResponse, error) {
	p, firstManager, err := parseProjectAndPrincipal(req.Path, req.Manager)
	if err != nil {
		return nil, err
	}
	people, err := findPrincipals(tx, slices.Concat(req.Members, []string{req.Manager}))
	if err != nil {
		return nil, err
	}
	if err := CheckNotArchived(tx, p.Parent()); err != nil {
		return nil, err
	}
	end := acl.EndOfPermission(tx, &tx.Caller, command.Write, p.Parent())
	if end != 0 && p.Parent() == tree.Projects { // a top-level project has no parent whose manager could take over
		return nil, acl.CheckGrantEnd(tx, command.Write, tree.Projects, 0)
	}
	if err := createNodes(tx, p); err != nil {
		return nil, err
	}
	roles := []acl.RoleChange{{Principal: firstManager, Role: projectRole(p, managerRole)}}
	for _, principal := range people {
		if err := acl.CheckOwnGrantEnd(tx, principal, command.Write, p.Parent(), end); err != nil {
			return nil, err
		}
		startMembership(tx, principal, p, end)
		roles = append(roles, acl.RoleChange{Principal: principal, Role: projectRole(p, memberRole)})
	}
	if err := acl.ChangeRoles(tx, roles...); err != nil {
		return nil, err
	}
	proj := project{
		path: p, title: cmp.Or(req.Title, p.Base()), description: cmp.Or(req.Description, p.Base()),
		created: tx.Time, members: uint64(len(people)),
	}
	projects.Put(tx.Tx, proj)
	if err := setValues(tx, p, req.Fields); err != nil {
		return nil, err
	}
	if req.Imported {
		markImported(tx, p, people)
	}
	if !req.Quiet {
		proj.notifyAdded(tx, people, end)
	}
	for _, h := range tx.Hooks {
		if h.CreateProject == nil {
			continue
		}
		if err := h.CreateProject(tx, req); err != nil {
			return nil, err
		}
	}
	for _, after := range AfterCreate {
		if err := after(tx, req); err != nil {
			return nil, err
		}
	}
	return &pb.CreateProjectResponse{Index: tx.Index, LimitedToUnixNanos: end}, nil
}

// findPrincipals parses the names of principals, which must exist. The result is sorted, without duplicates.
func findPrincipals(r kv.Reader, names []string) (all []path.Path, err error) {
	for _, name := range names {
		p, err := identity.ParsePrincipal(name)
		if err != nil {
			return nil, err
		}
		if !identity.IsPrincipal(tree.Find(r, p)) {
			return nil, fault.NotFound.New("user or workload %s not found", p).With("path", string(p))
		}
		all = append(all, p)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// createNodes creates the tree nodes of a project and of its roles, with their access clauses. The managers of
// the project and of its ancestors may administer it, and its members and the global roles may read it.
func createNodes(tx *command.Tx, p path.Path) error {
	if p.Parent() == tree.Projects {
		if err := tree.CreateParents(tx, p); err != nil {
			return err
		}
	}
	if n := tree.Find(tx, tree.ProjectRoles); n == nil {
		if err := tree.CreateParents(tx, tree.ProjectRoles); err != nil {
			return err
		}
		if err := tree.Create(tx, tree.ProjectRoles, tree.Kept); err != nil {
			return err
		}
	} else if n.Kind != tree.Kept {
		return fault.Conflict.New("%s is reserved for project roles, but something else exists at that path: rename it", n.Path).With("path", string(n.Path))
	}
	managers := []path.Path{superuserRole}
	for above := range p.Parent().Ancestors() {
		if above.Depth() > tree.Projects.Depth() {
			managers = append(managers, projectRole(above, managerRole))
		}
	}
	viewers := append(slices.Clone(managers), projectRole(p, memberRole)) // the project's own manager is a member
	managers = append(managers, projectRole(p, managerRole))
	for _, name := range globalRoles {
		if globalRole(name) != superuserRole {
			viewers = append(viewers, globalRole(name))
		}
	}
	slices.Sort(managers)
	slices.Sort(viewers)

	// Store the clauses before the nodes, because a watcher is only told of a new node that it may View.
	for _, c := range []struct {
		at        path.Path
		operation command.Operation
		roles     []path.Path
	}{
		{p, command.View, viewers}, {p, command.Read, viewers}, {p, command.Write, managers}, {p, command.Admin, managers},
		{roleFolder(p), command.View, viewers}, // this also covers the roles in the folder
	} {
		clause := tree.Clause{Operation: c.operation, Local: true, Sets: [][]path.Path{c.roles}}
		if _, err := tree.PutClause(tx, c.at, clause, tree.AnyVersion); err != nil {
			return err
		}
	}
	for _, at := range nodesOf(p) {
		if err := tree.Create(tx, at, tree.Kept); err != nil {
			return err
		}
	}
	return nil
}

// nodesOf returns the paths of a project's nodes, parents first: the project, its role folder, and its roles.
func nodesOf(p path.Path) []path.Path {
	nodes := []path.Path{p, roleFolder(p), projectRole(p, managerRole), projectRole(p, memberRole)}
	for _, name := range localRoles {
		nodes = append(nodes, projectRole(p, "+"+name))
	}
	return nodes
}

func noteCreate(req *pb.CreateProjectRequest) *command.Note {
	what := "create project " + req.Path + ", manager " + req.Manager
	if req.Imported {
		what += " (imported)"
	}
	return newNote(what+describeValues(req.Fields), append([]string{req.Path, req.Manager}, req.Members...)...)
}

// newNote returns an audit note with the summary what. It lists the valid paths in about, without duplicates.
func newNote(what string, about ...string) *command.Note {
	n := &command.Note{What: what}
	for _, name := range about {
		if p, err := path.Parse(name); err == nil && !slices.Contains(n.Accounts, p) {
			n.Accounts = append(n.Accounts, p)
		}
	}
	return n
}
