package project

import (
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func mayAddMember(_ kv.Reader, req *pb.AddMemberRequest) ([]command.Need, error) {
	p, principal, err := parseProjectAndPrincipal(req.Project, req.Principal)
	return []command.Need{{Operation: command.Admin, Path: p}, {Operation: command.View, Path: principal, OrSelf: true}}, err
}

// parseProjectAndPrincipal parses the paths of a project and a principal.
func parseProjectAndPrincipal(project, name string) (p, principal path.Path, err error) {
	if p, err = parseProject(project); err != nil {
		return "", "", err
	}
	principal, err = identity.ParsePrincipal(name)
	return p, principal, err
}

func addMember(tx *command.Tx, req *pb.AddMemberRequest) (*pb.AddMemberResponse, error) {
	p, _, err := parseProjectAndPrincipal(req.Project, req.Principal)
	if err != nil {
		return nil, err
	}
	proj, err := findProject(tx, p)
	if err != nil {
		return nil, err
	}
	found, err := findPrincipals(tx, []string{req.Principal})
	if err != nil {
		return nil, err
	}
	principal := found[0]
	if isMember(tx, principal, p) {
		return nil, fault.Exists.New("%s is already a member of %s", principal, p).With("path", string(principal))
	}
	limit := endLimitIn(tx, p)
	end, err := limit.resolve(tx, req.EndUnixNanos)
	if err != nil {
		return nil, err
	}
	if err := acl.CheckOwnGrantEnd(tx, principal, command.Admin, p, end); err != nil {
		return nil, err
	}
	if err := proj.join(tx, principal, end); err != nil {
		return nil, err
	}
	projects.Put(tx.Tx, proj)
	if req.Imported {
		markImported(tx, p, found)
	}
	if !req.Quiet {
		proj.notifyAdded(tx, found, end)
	}
	return &pb.AddMemberResponse{Index: tx.Index, LimitedToUnixNanos: limit.applied}, nil
}

// countNewMember increments the member count, or fails if the project is full.
func (p *project) countNewMember(r kv.Reader) error {
	if p.members >= MaxMembers {
		// The count may include principals that have since been removed, so recount first.
		p.members = countHolders(r, projectRole(p.path, memberRole))
		if p.members >= MaxMembers {
			return fault.Exhausted.New("%s has reached the limit of %d members", p.path, p.members).With("path", string(p.path))
		}
	}
	p.members++
	return nil
}

// countHolders returns the number of principals that have a role.
func countHolders(r kv.Reader, role path.Path) (n uint64) {
	for range identity.AppliedTo(r, role) {
		n++
	}
	return n
}

// isMember reports whether a principal is a member of project p.
func isMember(r kv.Reader, principal, p path.Path) bool {
	return hasRole(r, principal, projectRole(p, memberRole))
}

// hasRole reports whether a role is applied directly to the principal.
func hasRole(r kv.Reader, principal, role path.Path) bool {
	for _, applied := range identity.Applied(r, principal) {
		if applied.Role == role {
			return true
		}
	}
	return false
}

// rolesIn returns a principal's roles in a project, in the order in which they were granted.
func rolesIn(r kv.Reader, principal, p path.Path) (roles []path.Path) {
	for _, applied := range identity.Applied(r, principal) {
		if applied.Role.Parent() == roleFolder(p) {
			roles = append(roles, applied.Role)
		}
	}
	return roles
}

// removeMember is the body of RemoveMember. It requires Admin on the project, unless a member is leaving.
func removeMember(tx *command.Tx, req *pb.RemoveMemberRequest) (*pb.RemoveMemberResponse, error) {
	p, principal, err := parseProjectAndPrincipal(req.Project, req.Principal)
	if err != nil {
		return nil, err
	}
	if tx.Caller.Principal != principal || !isMember(tx, principal, p) {
		if err := acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.Admin, Path: p}}); err != nil {
			return nil, err
		}
	}
	proj, err := findProject(tx, p)
	switch {
	case err != nil:
		return nil, err
	case !isMember(tx, principal, p):
		return nil, fault.NotFound.New("%s is not a member of the project %s", principal, p).With("path", string(principal))
	case isManager(tx, principal, p):
		return nil, fault.Conflict.New("%s still manages %s: name another manager first", principal, p).With("path", string(p))
	}
	res := &pb.RemoveMemberResponse{Index: tx.Index}
	res.GrantedBy, res.MappedBy = sourcesOf(tx, tx.Hooks, principal, p)
	if tx.Format < 4 {
		res.MappedBy = ""
	}
	m := endingMembership(tx, principal, p)
	if err := acl.ChangeRoles(tx, proj.endMembership(tx, principal)...); err != nil {
		return nil, err
	}
	res.Effects = m.endDependents(tx)
	return res, nil
}

// sourcesOf returns the identity source that granted a membership, or else one whose mapping could grant it.
func sourcesOf(r kv.Reader, hooks []command.Hooks, principal, p path.Path) (grantedBy, mappedBy string) {
	for _, h := range hooks {
		if h.GrantedBy == nil || h.MappedBy == nil {
			continue
		}
		if source := h.GrantedBy(r, principal, p); source != "" {
			return source, ""
		}
		return "", h.MappedBy(r, principal, p)
	}
	return "", ""
}

func noteAddMember(req *pb.AddMemberRequest) *command.Note {
	what := "add " + req.Principal + " to " + req.Project
	if req.EndUnixNanos != 0 {
		what += " until " + formatEnd(req.EndUnixNanos)
	}
	if req.Imported {
		what += " (imported)"
	}
	return newNote(what, req.Project, req.Principal)
}

func noteRemoveMember(req *pb.RemoveMemberRequest) *command.Note {
	return newNote("remove "+req.Principal+" from "+req.Project, req.Project, req.Principal)
}

// roleName returns the display name of a project role, such as "manager".
func roleName(role path.Path) string { return strings.TrimPrefix(role.Base(), "+") }
