package project

import (
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func mayGiveRole(_ kv.Reader, req *pb.GiveRoleRequest) ([]command.Need, error) {
	return mayChangeRole(req.Project, req.Principal, req.Role)
}

func mayTakeRole(_ kv.Reader, req *pb.TakeRoleRequest) ([]command.Need, error) {
	return mayChangeRole(req.Project, req.Principal, req.Role)
}

func mayChangeRole(project, name, role string) ([]command.Need, error) {
	p, principal, err := parseProjectAndPrincipal(project, name)
	if err != nil {
		return nil, err
	}
	switch {
	case slices.Contains(globalRoles, role):
		return nil, fault.Invalid.New("the role %s is global, and cannot be given in a single project: give the principal %s instead", role, globalRole(role))
	case !slices.Contains(localRoles, role):
		return nil, fault.NotFound.New("unknown project role %.40q: use one of %s", role, strings.Join(localRoles, ", "))
	}
	return []command.Need{{Operation: command.Admin, Path: p}, {Operation: command.View, Path: principal, OrSelf: true}}, nil
}

func giveRole(tx *command.Tx, req *pb.GiveRoleRequest) (*pb.GiveRoleResponse, error) {
	return &pb.GiveRoleResponse{Index: tx.Index}, changeRole(tx, req.Project, req.Principal, req.Role, false)
}

func takeRole(tx *command.Tx, req *pb.TakeRoleRequest) (*pb.TakeRoleResponse, error) {
	return &pb.TakeRoleResponse{Index: tx.Index}, changeRole(tx, req.Project, req.Principal, req.Role, true)
}

// changeRole grants one of the localRoles to a principal, or revokes it if take is set.
func changeRole(tx *command.Tx, project, principalName, name string, take bool) error {
	p, _, err := parseProjectAndPrincipal(project, principalName)
	if err != nil {
		return err
	}
	if _, err := findProject(tx, p); err != nil {
		return err
	}
	found, err := findPrincipals(tx, []string{principalName})
	if err != nil {
		return err
	}
	if !take && tx.Format >= ownEndFormat { // the role lasts as long as the membership
		if err := acl.CheckGrantEnd(tx, command.Admin, p, membershipOf(tx, found[0], p).end); err != nil {
			return err
		}
	}
	role := projectRole(p, "+"+name)
	holders := countHolders(tx, role)
	if !take && holders >= MaxMembers {
		return fault.Exhausted.New("too many principals have the role %[2]s in %[3]s: the limit is %[1]d", holders, name, p).With("path", string(p))
	}
	return acl.ChangeRoles(tx, acl.RoleChange{Principal: found[0], Role: role, Take: take})
}

func noteGiveRole(req *pb.GiveRoleRequest) *command.Note {
	return newNote("give "+req.Principal+" the role "+req.Role+" in "+req.Project, req.Project, req.Principal)
}

func noteTakeRole(req *pb.TakeRoleRequest) *command.Note {
	return newNote("take the role "+req.Role+" in "+req.Project+" from "+req.Principal, req.Project, req.Principal)
}

// Person is a snapshot of a principal's roles, for checking its access to one project.
type Person struct {
	principal, project path.Path
	roles              []path.Path
	superuser          bool
}

// PersonIn returns a principal with the roles that it holds at the log time now.
func PersonIn(r kv.Reader, principal, project path.Path, now int64) Person {
	return personWith(principal, project, identity.HeldRoles(r, principal, now))
}

// CallerIn returns the caller, with the roles that the scopes of its token allow. Operators are superusers.
func CallerIn(r kv.Reader, caller *command.Caller, project path.Path, now int64) Person {
	person := personWith(caller.Principal, project, identity.CallerRoles(r, caller, now))
	person.superuser = person.superuser || caller.Operator
	return person
}

func personWith(principal, project path.Path, roles []path.Path) Person {
	return Person{principal: principal, project: project, roles: roles, superuser: slices.Contains(roles, superuserRole)}
}

func (p *Person) holds(role path.Path) bool { return slices.Contains(p.roles, role) }

// Enters reports whether the principal has access to the project: as a member, a superuser or the holder of a
// global role.
func (p *Person) Enters() bool {
	return p.superuser || p.holds(projectRole(p.project, memberRole)) || slices.ContainsFunc(globalRoles, p.hasEffectiveRole)
}

// hasEffectiveRole reports whether the role with the given name applies to the principal in the project.
func (p *Person) hasEffectiveRole(name string) bool {
	switch {
	case slices.Contains(globalRoles, name):
		return p.holds(globalRole(name))
	case slices.Contains(localRoles, name):
		// A local role, such as sysadmin, requires both the global role and the role in the project.
		return p.holds(globalRole(name)) && p.holds(projectRole(p.project, "+"+name))
	}
	return p.holds(projectRole(p.project, "+"+name))
}

// maySeeRoles requires View on the project and on the principal.
func maySeeRoles(_ kv.Reader, req *pb.RolesOfRequest) ([]command.Need, error) {
	needs, err := requireView(req.Project)
	if err != nil || req.Principal == "" {
		return needs, err
	}
	p, err := identity.ParsePrincipal(req.Principal)
	return append(needs, command.Need{Operation: command.View, Path: p, OrSelf: true}), err
}

// rolesOf lists the roles that a principal holds in a project or globally, and whether each is effective.
func rolesOf(v *command.ReadView, req *pb.RolesOfRequest) (*pb.RolesOfResponse, error) {
	p, err := parseProject(req.Project)
	if err != nil {
		return nil, err
	}
	if _, err := findProject(v, p); err != nil {
		return nil, err
	}
	person := CallerIn(v, &v.Caller, p, v.Time)
	if req.Principal != "" {
		principal, err := identity.ParsePrincipal(req.Principal)
		if err != nil {
			return nil, err
		}
		if !identity.IsPrincipal(tree.Find(v, principal)) {
			return nil, command.NotFound(principal)
		}
		person = PersonIn(v, principal, p, v.Time)
	}
	isEnabled := !identity.Disabled(v, person.principal)
	res := &pb.RolesOfResponse{}
	for _, name := range slices.Concat([]string{roleName(managerRole), roleName(memberRole)}, localRoles, globalRoles) {
		shown := &pb.RoleInProject{Role: name, Local: person.holds(projectRole(p, "+"+name)), Counts: isEnabled && person.hasEffectiveRole(name)}
		hasGlobalForm := slices.Contains(localRoles, name) || slices.Contains(globalRoles, name)
		shown.Global = hasGlobalForm && person.holds(globalRole(name))
		if shown.Local || shown.Global {
			res.Roles = append(res.Roles, shown)
		}
	}
	return res, nil
}
