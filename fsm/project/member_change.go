package project

import (
	"cmp"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A project has one manager, and may have deputies. Together they are its leaders, and all hold the manager's role.

// ChangeMember sets when a membership ends, and whether the member is a deputy.
var ChangeMember = command.Since(4, command.Audited(
	command.EssentialIf(command.Define(&Commands, "project.change_member", mayChangeMember, changeMember), isDemotion), noteChangeMember))

// maxDeputies is the maximum number of deputies in a project.
const maxDeputies = 50

func isDemotion(req *pb.ChangeMemberRequest) bool { return req.Deputy != nil && !*req.Deputy }

func mayChangeMember(r kv.Reader, req *pb.ChangeMemberRequest) ([]command.Need, error) {
	if req.EndUnixNanos == nil && req.Deputy == nil {
		return nil, fault.Invalid.New("nothing to change: give an end date, or say whether the member is a deputy")
	}
	return mayAddMember(r, &pb.AddMemberRequest{Project: req.Project, Principal: req.Principal})
}

// reportsAddedFormat is the first format in which the response says that a new deputy has also become a member.
const reportsAddedFormat = 10

// changeMember is the body of ChangeMember. Naming a non-member as a deputy also adds them to the project.
func changeMember(tx *command.Tx, req *pb.ChangeMemberRequest) (*pb.ChangeMemberResponse, error) {
	p, principal, _ := parseProjectAndPrincipal(req.Project, req.Principal)
	proj, err := findProject(tx, p)
	if err != nil {
		return nil, err
	}
	if _, err := findPrincipals(tx, []string{req.Principal}); err != nil {
		return nil, err
	}
	if err := checkEnd(tx, req.GetEndUnixNanos()); err != nil {
		return nil, err
	}
	limit := endLimitIn(tx, p)
	res := &pb.ChangeMemberResponse{Index: tx.Index}
	switch {
	case isManager(tx, principal, p) && !movesManagersEnd(tx, req, principal, p):
		return nil, fault.Conflict.New("%s manages %s, so cannot be a deputy or have an end date: name another manager first", principal, p).
			With("path", string(principal))
	case isMember(tx, principal, p): // no need to add them
	case !req.GetDeputy():
		return nil, fault.NotFound.New("%s is not a member of %s", principal, p).With("path", string(principal))
	default:
		end, err := limit.resolve(tx, req.GetEndUnixNanos())
		if err != nil {
			return nil, err
		}
		if err := proj.join(tx, principal, limit.applied); err != nil {
			return nil, err
		}
		projects.Put(tx.Tx, proj)
		proj.notifyAdded(tx, []path.Path{principal}, end)
		res.Added = tx.Format >= reportsAddedFormat
	}
	m := membershipOf(tx, principal, p)
	m.rememberGiven(tx)
	before := m
	if req.EndUnixNanos != nil {
		end := *req.EndUnixNanos
		if m.bindsCallerFormat4(tx) && (end == 0 || end > m.end) {
			return nil, fault.Conflict.New("a deputy cannot extend their own membership: ask the manager").With("field", "end")
		}
		m.end = end
		// m.given is the membership to which the member returns when one that they granted themselves ends. An end date
		// that somebody else sets limits that membership too.
		if m.given.exists && principal != tx.Caller.Principal && outlasts(m.given.end, m.end) {
			m.given.end = m.end
		}
		if source := tx.GrantedBy(principal, p); source != "" && m.end != 0 {
			return nil, fault.Conflict.New("%s is a member through a group of the identity source %s, which would undo an end date: remove them from the group instead",
				principal, source).With("field", "end")
		}
	}
	isPromotion := req.GetDeputy() && !m.deputy
	// Extending or promoting a member grants access, which must not outlast the caller's own permission.
	if outlasts(m.end, before.end) || isPromotion {
		if err := acl.CheckGrantEnd(tx, command.Admin, p, m.end); err != nil {
			return nil, err
		}
		if err := acl.CheckOwnGrantEnd(tx, principal, command.Admin, p, m.end); err != nil {
			return nil, err
		}
		m.through = selfGrantedThrough(tx, principal, p)
	}
	if req.Deputy != nil && *req.Deputy != m.deputy {
		m.deputy = *req.Deputy
		if m.deputy && len(deputiesOf(tx, p)) >= maxDeputies {
			return nil, fault.Exhausted.New("cannot add a deputy: %s has reached the limit of %d deputies", p, maxDeputies).With("path", string(p))
		}
		if err := acl.ChangeRoles(tx, acl.RoleChange{Principal: principal, Role: projectRole(p, managerRole), Take: !m.deputy}); err != nil {
			return nil, err
		}
	}
	m.store(tx)
	m.moveDependentEnds(tx, before.end)
	res.LimitedToUnixNanos = limit.applied
	if before.deputy && !m.deputy {
		res.Effects = m.endDependents(tx)
	}
	return res, nil
}

// movesManagersEnd reports whether a request only moves the existing end date of a subproject's manager.
func movesManagersEnd(tx *command.Tx, req *pb.ChangeMemberRequest, principal, p path.Path) bool {
	return tx.Format >= ownEndFormat && req.Deputy == nil && membershipOf(tx, principal, p).end != 0
}

// leadersOf returns the manager of a project, and its deputies in order.
func leadersOf(r kv.Reader, p path.Path) (manager path.Path, deputies []path.Path) {
	var holders []path.Path
	for holder := range identity.AppliedTo(r, projectRole(p, managerRole)) {
		holders = append(holders, holder)
	}
	for _, holder := range holders {
		// A sole holder of the role is the manager.
		if len(holders) > 1 && membershipOf(r, holder, p).deputy {
			deputies = append(deputies, holder)
		} else {
			manager = holder
		}
	}
	return manager, deputies
}

func deputiesOf(r kv.Reader, p path.Path) []path.Path {
	_, deputies := leadersOf(r, p)
	return deputies
}

func noteChangeMember(req *pb.ChangeMemberRequest) *command.Note {
	var changes []string
	switch {
	case req.GetDeputy():
		changes = append(changes, "make "+req.Principal+" a deputy of "+req.Project)
	case req.Deputy != nil:
		changes = append(changes, "make "+req.Principal+" an ordinary member of "+req.Project)
	}
	if req.EndUnixNanos != nil {
		changes = append(changes, "set the end of the membership of "+req.Principal+" in "+req.Project+" to "+cmp.Or(formatEnd(*req.EndUnixNanos), "never"))
	}
	return newNote(strings.Join(changes, ", and "), req.Project, req.Principal)
}
