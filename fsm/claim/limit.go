package claim

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file sets quotas, which the API calls limits. A limitSet holds all quotas for one project and one resource:
// the project's total, the defaults for each subproject and each principal, the largest single claim, and the
// quotas of individual principals (set.of).

// SetLimit sets the quotas for a project and a resource.
var SetLimit = command.Since(2, command.Audited(
	command.Define(&Commands, "claim.set_limit", maySetLimit, setLimit), noteLimit))

func noteLimit(req *pb.SetLimitRequest) *command.Note {
	n := command.NoteOn("set limit at", req.Project)
	n.What += " of " + req.Resource
	for _, field := range [...]struct{ name, value string }{
		{"principal", req.Principal}, {limitTotal, req.Total}, {limitEachProject, req.EachProject},
		{limitEachPrincipal, req.EachPrincipal}, {limitLargest, req.Largest},
	} {
		if field.value != "" {
			n.What += ", " + field.name + " " + field.value
		}
	}
	return n
}

// maySetLimit is the rule of SetLimit. Dividing a project's quota among its subprojects and members requires
// Admin on the project. Setting its own total or largest claim requires Admin on its parent.
func maySetLimit(r kv.Reader, req *pb.SetLimitRequest) ([]command.Need, error) {
	project, err := parseProject(req.Project)
	if err != nil {
		return nil, err
	}
	resourcePath, err := path.ParseBelow(tree.Resources, "resource", req.Resource)
	if err != nil {
		return nil, err
	}
	var set limitSet
	if err := set.applyRequest(req); err != nil {
		return nil, err
	}
	needs := []command.Need{{Operation: command.View, Path: resourcePath}}
	if tree.Find(r, resourcePath) == nil {
		needs[0] = needToPut(r, resourcePath)
	}
	switch {
	case req.Principal != "":
		principal, err := identity.ParsePrincipal(req.Principal)
		if err != nil {
			return nil, err
		}
		if req.Total == "" || req.EachProject != "" || req.EachPrincipal != "" || req.Largest != "" {
			return nil, fault.Invalid.New("only a total limit can be set for a single principal such as %s", principal)
		}
		needs = append(needs,
			command.Need{Operation: command.View, Path: principal},
			command.Need{Operation: command.Admin, Path: project})
	case req.Total == "" && req.Largest == "" && req.EachProject == "" && req.EachPrincipal == "":
		return nil, fault.Invalid.New("at least one limit is required: total, each project, each principal or largest")
	case req.Total != "" || req.Largest != "":
		needs = append(needs,
			command.Need{Operation: command.View, Path: project},
			command.Need{Operation: command.Admin, Path: project.Parent(), Changes: project})
	default:
		needs = append(needs, command.Need{Operation: command.Admin, Path: project})
	}
	return needs, nil
}

// parseProject parses the path of a project. It also accepts /project, which stands for all projects.
func parseProject(s string) (path.Path, error) {
	if p, err := path.Parse(s); err == nil && p == tree.Projects {
		return p, nil
	}
	return path.ParseBelow(tree.Projects, "project", s)
}

// applyRequest sets the bounds that the request specifies, and leaves the others unchanged.
func (set *limitSet) applyRequest(req *pb.SetLimitRequest) (err error) {
	for _, field := range [...]struct {
		name, text string
		target     *bound
	}{
		{limitTotal, req.Total, &set.total},
		{limitEachProject, req.EachProject, &set.eachProject},
		{limitEachPrincipal, req.EachPrincipal, &set.eachPrincipal},
		{limitLargest, req.Largest, &set.largest},
	} {
		*field.target, err = parseBound(field.name, field.text, *field.target)
		if err != nil {
			return err
		}
	}
	return nil
}

func setLimit(tx *command.Tx, req *pb.SetLimitRequest) (*pb.SetLimitResponse, error) {
	project, _ := parseProject(req.Project)
	projectNode := tree.Find(tx, project)
	if projectNode == nil {
		return nil, command.NotFound(project)
	}
	resourcePath, _ := path.Parse(req.Resource)
	rsrc, err := ensureResource(tx, resourcePath)
	if err != nil {
		return nil, err
	}
	set, exists := limitTable.Get(tx, limitKey{projectNode.NodeID, rsrc.nodeID})
	if !exists {
		set = limitSet{project: projectNode.NodeID, resource: rsrc.nodeID, name: project}
		if err := incrementCount(tx, limitCount, MaxLimits); err != nil {
			return nil, err
		}
		if err := quotasPerUser.Charge(tx, callerOf(tx), limitKey{projectNode.NodeID, rsrc.nodeID}); err != nil {
			return nil, err
		}
	}
	if req.Principal == "" {
		err = set.applyRequest(req)
	} else {
		err = set.setPrincipalLimit(tx, req)
	}
	if err != nil {
		return nil, err
	}
	set.store(tx)
	return &pb.SetLimitResponse{Index: tx.Index}, nil
}

// store saves the record, or deletes it if it has no quota left.
func (set *limitSet) store(tx *command.Tx) {
	limitTable.Put(tx.Tx, *set)
	hasNoBounds := set.total == noBound && set.eachProject == noBound && set.eachPrincipal == noBound && set.largest == noBound
	if hasNoBounds && len(set.of) == 0 {
		dropLimits(tx, set)
	}
}

// setPrincipalLimit sets or removes the quota of the principal that the request names.
func (set *limitSet) setPrincipalLimit(tx *command.Tx, req *pb.SetLimitRequest) error {
	principal, _ := identity.ParsePrincipal(req.Principal)
	n := tree.Find(tx, principal)
	if !identity.IsPrincipal(n) {
		return command.NotFound(principal)
	}
	total, err := parseBound(limitTotal, req.Total, noBound)
	if err != nil {
		return err
	}
	i, exists := set.findPrincipal(n.NodeID)
	set.of = slices.Clone(set.of) // readers share the stored slice
	if exists {
		set.of = slices.Delete(set.of, i, i+1)
	}
	if total == noBound {
		return nil
	}
	if len(set.of) >= MaxOfPrincipals {
		return fault.Exhausted.New("too many principals have their own quota in %[2]s: the limit is %[1]d", len(set.of), set.name)
	}
	set.of = slices.Insert(set.of, i, principalLimit{n.NodeID, principal, total})
	return nil
}

func dropLimits(tx *command.Tx, set *limitSet) {
	limitTable.Delete(tx.Tx, limitKey{set.project, set.resource})
	quotasPerUser.Release(tx, limitKey{set.project, set.resource})
	decrementCount(tx, limitCount)
}
