package project

import (
	"slices"
	"strconv"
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

// action is an operation that an external service performs for people in projects, such as
// ec2/RunInstances. Its name is SERVICE/NAME. A principal may perform it if it passes all the guards.
type action struct {
	name   string
	guards []guard
}

func (a *action) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Text(&a.name), &a.guards, MaxGuards, (*guard).fields)
}

// guard passes the principals that match one of its names or, if deny is set, those that match none.
type guard struct {
	deny  bool
	names []string
}

func (g *guard) fields(f kv.Fields) kv.Fields { return f.Bool(&g.deny).Texts(&g.names, MaxGuards) }

var actions = kv.NewTable(&Schema, "project/action", (*action).fields,
	func(a action) kv.StringKey { return kv.StringKey(a.name) }, kv.Resident)

// The names in guards besides those of the local and global roles.
const (
	nameManager = "manager"
	nameOwner   = "owner"
	nameAll     = "all"
	nameNone    = "none"
)

var guardNames = slices.Concat(localRoles, globalRoles, []string{nameManager, nameOwner, nameAll, nameNone})

// May reports whether the principal may perform an action in the project, on an object that belongs to owner.
// Superusers may perform every action, including unknown ones.
func (p *Person) May(r kv.Reader, name string, owner path.Path) bool {
	if p.superuser {
		return true
	}
	a, ok := actions.Get(r, kv.StringKey(name))
	return ok && len(a.guards) > 0 && p.failedGuard(&a, owner) == nil
}

// failedGuard returns the first guard of an action that the principal does not pass, or nil.
func (p *Person) failedGuard(a *action, owner path.Path) *guard {
	for i, g := range a.guards {
		_, matches := p.matchingName(&g, owner)
		if matches == g.deny { // a deny guard matches, or an allow guard does not
			return &a.guards[i]
		}
	}
	return nil
}

// matchingName returns the first name of a guard that applies to the principal.
func (p *Person) matchingName(g *guard, owner path.Path) (string, bool) {
	for _, name := range g.names {
		if p.matchesName(name, owner) {
			return name, true
		}
	}
	return "", false
}

// HasActions reports whether a table of actions has been loaded for a service.
func HasActions(r kv.Reader, service string) bool {
	for a := range actions.From(r, kv.StringKey(service+"/")) {
		return strings.HasPrefix(a.name, service+"/")
	}
	return false
}

// matchesName reports whether one name of a guard applies to the principal.
func (p *Person) matchesName(name string, owner path.Path) bool {
	switch name {
	case nameAll:
		return true
	case nameNone:
		return false
	case nameOwner:
		return owner == p.principal
	}
	return p.hasEffectiveRole(name)
}

// checkActionName validates SERVICE/NAME. Both parts follow the rules for the segments of a path.
func checkActionName(name string) error {
	if p, err := path.Parse("/" + name); err != nil || p.Depth() != 2 || string(p[1:]) != name {
		return fault.Invalid.New("action %.80q must have the form SERVICE/NAME, such as ec2/RunInstances", name)
	}
	return nil
}

func checkServiceName(name string) error {
	if p, err := path.Parse("/" + name); err != nil || p.Depth() != 1 || string(p[1:]) != name {
		return fault.Invalid.New("service %.80q must be one word, such as ec2", name)
	}
	return nil
}

func mayPutActions(_ kv.Reader, req *pb.PutActionsRequest) ([]command.Need, error) {
	_, err := parseActions(req)
	return []command.Need{{Operation: command.Admin, Path: tree.Projects}}, err
}

// parseActions validates a service's table of actions, and returns it sorted by name.
func parseActions(req *pb.PutActionsRequest) (all []action, err error) {
	if err := checkServiceName(req.Service); err != nil {
		return nil, err
	}
	if n := len(req.Actions); n > MaxNamed {
		return nil, fault.Invalid.New("too many actions for %[2]s: %[1]d given, and the limit is %[3]d per service", n, req.Service, MaxNamed)
	}
	for _, given := range req.Actions {
		a := action{name: req.Service + "/" + strings.TrimPrefix(given.GetName(), req.Service+"/")}
		if err := checkActionName(a.name); err != nil {
			return nil, err
		}
		if n := len(given.Guards); n < 1 || n > MaxGuards {
			return nil, fault.Invalid.New("action %s has %d guards, but must have 1 to %d", a.name, n, MaxGuards)
		}
		for _, g := range given.Guards {
			if n := len(g.GetNames()); n < 1 || n > MaxGuards {
				return nil, fault.Invalid.New("a guard of action %s has %d names, but must have 1 to %d", a.name, n, MaxGuards)
			}
			for _, name := range g.Names {
				if !slices.Contains(guardNames, name) {
					return nil, fault.Invalid.New("a guard of action %s has the unknown name %.40q: use one of %s", a.name, name, strings.Join(guardNames, ", "))
				}
			}
			a.guards = append(a.guards, guard{g.Deny, g.Names})
		}
		all = append(all, a)
	}
	slices.SortFunc(all, func(a, b action) int { return strings.Compare(a.name, b.name) })
	for i := 1; i < len(all); i++ {
		if all[i].name == all[i-1].name {
			return nil, fault.Invalid.New("action %s is listed twice", all[i].name)
		}
	}
	return all, nil
}

// putActions replaces all actions of one service.
func putActions(tx *command.Tx, req *pb.PutActionsRequest) (*pb.PutActionsResponse, error) {
	all, err := parseActions(req)
	if err != nil {
		return nil, err
	}
	var replaced []string
	others := 0
	for a := range actions.All(tx) {
		if strings.HasPrefix(a.name, req.Service+"/") {
			replaced = append(replaced, a.name)
		} else {
			others++
		}
	}
	if n := others + len(all); n > MaxActions {
		return nil, fault.Exhausted.New("too many actions: the cluster would have %d, and the limit is %d", n, MaxActions)
	}
	for _, name := range replaced {
		actions.Delete(tx.Tx, kv.StringKey(name))
	}
	for _, a := range all {
		actions.Put(tx.Tx, a)
	}
	return &pb.PutActionsResponse{Index: tx.Index}, nil
}

func notePutActions(req *pb.PutActionsRequest) *command.Note {
	return newNote("say who may do the "+strconv.Itoa(len(req.Actions))+" actions of "+req.Service, string(tree.Projects))
}

// maySeeActions allows every caller, because actions name only roles, and no principals.
func maySeeActions(_ kv.Reader, req *pb.ActionsRequest) ([]command.Need, error) {
	if req.Service != "" {
		if err := checkServiceName(req.Service); err != nil {
			return nil, err
		}
	}
	return command.Public(nil, req)
}

func listActions(v *command.ReadView, req *pb.ActionsRequest) (*pb.ActionsResponse, error) {
	res := &pb.ActionsResponse{}
	for a := range actions.All(v) {
		if req.Service != "" && !strings.HasPrefix(a.name, req.Service+"/") {
			continue
		}
		shown := &pb.Action{Name: a.name}
		for _, g := range a.guards {
			shown.Guards = append(shown.Guards, &pb.ActionGuard{Deny: g.deny, Names: g.names})
		}
		res.Actions = append(res.Actions, shown)
	}
	return res, nil
}

// checkActions is the body of May. It reports whether a principal has access to a project, and may perform
// each of the requested actions.
func checkActions(v *command.ReadView, req *pb.MayRequest) (*pb.MayResponse, error) {
	p, err := parseProject(req.Project)
	if err != nil {
		return nil, err
	}
	if n := len(req.Actions); n > MaxNamed {
		return nil, fault.Invalid.New("too many actions: %d given, and the limit is %d per request", n, MaxNamed)
	}
	person, err := resolveSubject(v, req, p)
	if err != nil {
		return nil, err
	}
	if _, err := findProject(v, p); err != nil {
		return nil, err
	}
	owner := path.Path("")
	if req.Owner != "" {
		if owner, err = identity.ParsePrincipal(req.Owner); err != nil {
			return nil, err
		}
	}
	isEnabled := !identity.Disabled(v, person.principal)
	res := &pb.MayResponse{Enters: isEnabled && person.Enters(), Archived: IsArchived(v, p)}
	switch {
	case !isEnabled:
		res.Reason = reasonDisabled
	case !res.Enters:
		res.Reason = reasonNoMember
	}
	for _, name := range req.Actions {
		if err := checkActionName(name); err != nil {
			return nil, err
		}
		answer := &pb.ActionAnswer{Action: name, Reason: reasonDisabled}
		if isEnabled {
			answer.Allowed = person.May(v, name, owner)
			answer.Reason = person.explainAction(v, name, owner)
		}
		res.Actions = append(res.Actions, answer)
	}
	return res, nil
}

// resolveSubject returns the principal that a May request is about, and checks that the caller may ask.
// Asking about oneself requires View on the project. Asking about somebody else also requires Read on them,
// or instead Meter on the resource if the request names one.
func resolveSubject(v *command.ReadView, req *pb.MayRequest, project path.Path) (Person, error) {
	needs := []command.Need{{Operation: command.View, Path: project}}
	if req.Principal == "" || req.Principal == string(v.Caller.Principal) {
		return CallerIn(v, &v.Caller, project, v.Time), acl.Allow(v, &v.Caller, v.Time, needs)
	}
	principal, err := identity.ParsePrincipal(req.Principal)
	if err != nil {
		return Person{}, err
	}
	needs = append(needs, command.Need{Operation: command.Read, Path: principal})
	if req.Resource != "" {
		resource, err := path.Parse(req.Resource)
		if err != nil {
			return Person{}, err
		}
		if !tree.Resources.Covers(resource) {
			return Person{}, fault.Invalid.New("invalid resource %[2]s: the path must be below %[1]s", tree.Resources, resource)
		}
		needs = []command.Need{{Operation: command.Meter, Path: resource}}
	}
	person := PersonIn(v, principal, project, v.Time)
	refusal := acl.Allow(v, &v.Caller, v.Time, needs)
	if refusal != nil && req.Resource == "" && person.holds(projectRole(project, memberRole)) {
		// A manager can list the member's roles, and could work out the answers from those.
		asManager := []command.Need{{Operation: command.Admin, Path: project}, {Operation: command.View, Path: principal}}
		if acl.Allow(v, &v.Caller, v.Time, asManager) == nil {
			return person, nil
		}
	}
	return person, refusal
}
