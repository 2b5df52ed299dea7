package project

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A project has one manager, and may have deputies, who hold the manager's role too. A membership is self-granted if a
// manager or deputy of an ancestor project granted it to themselves. Its field through names that ancestor.

func mayChange(r kv.Reader, req *pb.ChangeProjectRequest) ([]command.Need, error) {
	needs, err := requireAdmin(req.Path)
	if err != nil {
		return nil, err
	}
	changesDetails := req.Title != nil || req.Description != nil || len(req.Fields) > 0 || req.Manager != ""
	if changesDetails && req.Archived != nil {
		return nil, fault.Invalid.New("archiving or unarchiving %s cannot be combined with another change", req.Path)
	}
	if err := checkStart(req); err != nil {
		return nil, err
	}
	if !changesDetails && req.Archived == nil {
		return nil, fault.Invalid.New("nothing to change in %s: give a title, a description or a manager", req.Path)
	}
	if err := checkTexts(req.GetTitle(), req.GetDescription()); err != nil {
		return nil, err
	}
	if err := checkValues(r, req.Fields); err != nil {
		return nil, err
	}
	if req.Manager != "" {
		p, err := identity.ParsePrincipal(req.Manager)
		return append(needs, command.Need{Operation: command.View, Path: p, OrSelf: true}), err
	}
	return needs, nil
}

// requireAdmin parses the path of a project, and requires Admin on it.
func requireAdmin(name string) ([]command.Need, error) {
	p, err := parseProject(name)
	return []command.Need{{Operation: command.Admin, Path: p}}, err
}

func changeProject(tx *command.Tx, req *pb.ChangeProjectRequest) (*pb.ChangeProjectResponse, error) {
	p, err := parseProject(req.Path)
	if err != nil {
		return nil, err
	}
	proj, err := findProject(tx, p)
	if err != nil {
		return nil, err
	}
	if req.Archived != nil {
		return &pb.ChangeProjectResponse{Index: tx.Index}, setArchived(tx, p, *req.Archived)
	}
	isPastKept, err := changeValues(tx, p, req.Fields, req.StartUnixNanos)
	if err != nil {
		return nil, err
	}
	if req.Title != nil {
		proj.title = *req.Title
	}
	if req.Description != nil {
		proj.description = *req.Description
	}
	var replaced path.Path
	if req.Manager != "" {
		if replaced, err = proj.appointManager(tx, req.Manager); err != nil {
			return nil, err
		}
	}
	projects.Put(tx.Tx, proj)
	res := &pb.ChangeProjectResponse{Index: tx.Index, PastKept: isPastKept}
	if replaced != "" {
		res.Effects = endingMembership(tx, replaced, p).endDependents(tx)
	}
	return res, nil
}

// appointManager makes a principal the manager, and a member if necessary. It returns the replaced manager, if
// any. The caller must store the project.
func (p *project) appointManager(tx *command.Tx, name string) (replaced path.Path, err error) {
	found, err := findPrincipals(tx, []string{name})
	if err != nil {
		return "", err
	}
	next := found[0]
	previous := managerOf(tx, p.path)
	if next == previous {
		return "", confirmManager(tx, next, p.path)
	}
	// The appointment has no end date, so the caller's own permission must have none either.
	if err := acl.CheckGrantEnd(tx, command.Admin, p.path, 0); err != nil {
		return "", err
	}
	if err := acl.CheckOwnGrantEnd(tx, next, command.Admin, p.path, 0); err != nil {
		return "", err
	}
	var roles []acl.RoleChange
	m := membershipOf(tx, next, p.path)
	if m.bindsCallerFormat4(tx) {
		return "", fault.Conflict.New("a deputy with an end date cannot become the manager on their own: ask the manager").With("path", string(next))
	}
	if !m.deputy {
		roles = append(roles, acl.RoleChange{Principal: next, Role: projectRole(p.path, managerRole)})
	}
	if previous != "" { // there may be none: a backup's manager may have been erased since, and handOver can fail
		taken := acl.RoleChange{Principal: previous, Role: projectRole(p.path, managerRole), Take: true}
		if tx.Format >= dependentsFormat && tx.Caller.Principal == command.System {
			// Skip the checks of ChangeRoles, which would review all that the manager administers once per subproject.
			acl.TakeRoles(tx, taken)
		} else {
			roles = append(roles, taken)
		}
	}
	p.notifyReplaced(tx, previous, next)
	m.forget(tx) // a manager is not a deputy, and has no end date
	if tx.Format >= ownEndFormat {
		m.rememberGiven(tx)
		appointed := membership{project: p.path, member: m.member, inviter: m.inviter, imported: m.imported, given: m.given}
		appointed.through = selfGrantedThrough(tx, next, p.path)
		appointed.store(tx)
		appointed.moveDependentEnds(tx, m.end)
	}
	if !isMember(tx, next, p.path) {
		if err := p.countNewMember(tx); err != nil {
			return "", err
		}
		roles = append(roles, acl.RoleChange{Principal: next, Role: projectRole(p.path, memberRole)})
		p.notifyAdded(tx, found, 0)
	}
	return previous, acl.ChangeRoles(tx, roles...)
}

// confirmFormat is the first format in which appointing the current manager again has an effect.
const confirmFormat = 7

// confirmManager handles the appointment of the current manager by somebody else. The membership loses its end
// date, and no longer depends on the manager's role in an ancestor project.
func confirmManager(tx *command.Tx, principal, p path.Path) error {
	isOwn := principal == tx.Caller.Principal && !tx.Caller.Operator
	if tx.Format < confirmFormat || isOwn || tx.Caller.Principal == command.System {
		return nil
	}
	m := membershipOf(tx, principal, p)
	if m.through == "" && m.end == 0 {
		return nil
	}
	if err := acl.CheckGrantEnd(tx, command.Admin, p, 0); err != nil {
		if m.through == "" { // already independent, so just keep the end date
			return nil
		}
		return err
	}
	previous := m.end
	m.end, m.through = 0, ""
	m.store(tx)
	m.moveDependentEnds(tx, previous)
	return nil
}

func mayRemove(_ kv.Reader, req *pb.RemoveProjectRequest) ([]command.Need, error) {
	return requireAdmin(req.Path)
}

// BeforeRemove is called before a project is removed. An error refuses the removal.
//
// Deprecated: Set Hooks.CheckRemove and Hooks.Remove in the fsm.Domain.
var BeforeRemove []func(tx *command.Tx, project path.Path) error

// removeProject deletes a project that has no subprojects. It also takes the project's roles from all their
// holders. Roles are held by path, so a later project at the same path would otherwise inherit its members.
func removeProject(tx *command.Tx, req *pb.RemoveProjectRequest) (*pb.RemoveProjectResponse, error) {
	p, err := parseProject(req.Path)
	if err != nil {
		return nil, err
	}
	if _, err := findProject(tx, p); err != nil {
		return nil, err
	}
	if tree.HasChildren(tx, p) {
		return nil, fault.Conflict.New("%s has subprojects: remove them first", p).With("path", string(p))
	}
	if err := removeArchival(tx, p); err != nil {
		return nil, err
	}
	if err := tree.CheckRemove(tx, p); err != nil {
		return nil, err
	}
	for _, before := range BeforeRemove {
		if err := before(tx, p); err != nil {
			return nil, err
		}
	}
	nodes := nodesOf(p)
	// The first two nodes are the project and its role folder.
	roles := nodes[2:]
	for _, role := range roles {
		for at := range acl.Naming(tx, role, tx.Time) {
			if !slices.Contains(nodes, at) {
				return nil, fault.Conflict.New("an access clause on %s still refers to the project's role %s: change that clause first", at, role).With("path", string(role)).With("used_by", string(at))
			}
		}
	}
	for _, at := range slices.Backward(nodes[1:]) { // the roles, and then their folder
		if err := acl.RemoveKept(tx, at); err != nil {
			return nil, err
		}
	}
	tree.Delete(tx, p)
	for _, role := range roles {
		if err := takeFromAll(tx, role); err != nil {
			return nil, err
		}
	}
	payers.Delete(tx.Tx, p)
	projects.Delete(tx.Tx, p)
	return &pb.RemoveProjectResponse{Index: tx.Index}, nil
}

func takeFromAll(tx *command.Tx, role path.Path) error {
	var taken []acl.RoleChange
	for principal := range identity.AppliedTo(tx, role) {
		taken = append(taken, acl.RoleChange{Principal: principal, Role: role, Take: true})
	}
	return acl.ChangeRoles(tx, taken...)
}

func noteChange(req *pb.ChangeProjectRequest) *command.Note {
	values := describeValues(req.Fields)
	if req.StartUnixNanos != 0 {
		values += ", start " + calendar.Format(req.StartUnixNanos)
	}
	switch {
	case req.GetArchived():
		return newNote("archive project "+req.Path, req.Path)
	case req.Archived != nil:
		return newNote("unarchive project "+req.Path, req.Path)
	case req.Manager == "":
		return newNote("change project "+req.Path+values, req.Path)
	}
	return newNote("make "+req.Manager+" the manager of "+req.Path+values, req.Path, req.Manager)
}

func noteRemove(req *pb.RemoveProjectRequest) *command.Note {
	return newNote("remove project "+req.Path, req.Path)
}
