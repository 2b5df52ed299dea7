package history

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file answers which roles a principal held in a past period, and who was in a project. walk splits the period
// into segments in which a value stayed the same, runs merges equal segments and drops empty ones, and overlap
// combines two lists of segments. NodeID is the unique id of a node, and 0 means that there was none.

// The questions about who held which roles.
var (
	Members = command.DefineQuery(&Commands, "history.members", command.Public[*pb.PastMembersRequest], answerMembers)
	Roles   = command.DefineQuery(&Commands, "history.roles", command.Public[*pb.PastRolesRequest], answerRoles)
)

func answerRoles(v *command.ReadView, req *pb.PastRolesRequest) (*pb.PastRolesResponse, error) {
	p, err := parseHolder(v, req.Principal)
	if err != nil {
		return nil, err
	}
	q, err := newQuestion(v, p, req.Period)
	if err != nil {
		return nil, err
	}
	who := q.subjectOf(p)
	pathAt := func(then *kv.PastView, _ int64) path.Path {
		if n := who.find(then); n != nil && q.findAudited(then, n.Path) != nil {
			return n.Path
		}
		return ""
	}
	var paths []path.Path
	for _, s := range runs(walk(q, pathAt)) {
		if !slices.Contains(paths, s.value) {
			paths = append(paths, s.value)
		}
	}
	if len(paths) == 0 {
		return nil, q.errNeverThere(p)
	}
	var rows []*pb.PastRole
	for _, at := range paths {
		holdings := walk(q, func(then *kv.PastView, now int64) holding {
			if pathAt(then, now) != at {
				return holding{}
			}
			return holding{person: person{tree.Find(then, at).NodeID, identity.Disabled(then, at)}, roles: heldRoles(then, at, now)}
		})
		rows = append(rows, q.describeRoles(at, holdings)...)
	}
	return &pb.PastRolesResponse{Period: q.describe(), Roles: rows, Incomplete: q.incomplete}, nil
}

func answerMembers(v *command.ReadView, req *pb.PastMembersRequest) (*pb.PastRolesResponse, error) {
	project, err := path.ParseBelow(tree.Projects, "project", req.Project)
	if err != nil {
		return nil, err
	}
	after, err := parseCursor(req.Cursor)
	if err != nil {
		return nil, err
	}
	page, err := newPage(v, req.Limit)
	if err != nil {
		return nil, err
	}
	q, err := newQuestion(v, project, req.Period)
	if err != nil {
		return nil, err
	}
	nodes, err := q.auditedNodes(project)
	if err != nil {
		return nil, err
	}
	res := &pb.PastRolesResponse{Period: q.describe()}
	candidates := q.newCandidates()
	candidates.addProjectRoles(project)
	for p := range candidates.after(path.Root, after) {
		if q.isSafeCursor(after) && !page.hasRoom() {
			res.Cursor = string(after)
			break
		}
		inProject := overlap(q, nodes, q.holdings(p, true), func(nodeID uint64, h holding) holding {
			if nodeID == 0 {
				return holding{}
			}
			return holding{person: h.person, roles: rolesIn(h.roles, project)}
		})
		for _, row := range q.describeRoles(p, inProject) {
			res.Roles = append(res.Roles, row)
			page.add(proto.Size(row))
		}
		after = p
	}
	res.Incomplete = q.incomplete
	return res, nil
}

// rolesIn returns those of the roles that belong to a project.
func rolesIn(roles []path.Path, project path.Path) []path.Path {
	folder := roleFolder(project)
	return slices.DeleteFunc(slices.Clone(roles), func(role path.Path) bool { return role.Parent() != folder })
}

// describeRoles returns a row for each time that a role was held, by role and time.
func (q *question) describeRoles(p path.Path, holdings []segment[holding]) (rows []*pb.PastRole) {
	var roles []path.Path
	for _, s := range holdings {
		roles = append(roles, s.value.roles...)
	}
	slices.Sort(roles)
	for _, role := range slices.Compact(roles) {
		kv.MeterOf(q.present).Charge(len(holdings))
		holders := mapValues(holdings, func(h holding) person {
			if _, held := slices.BinarySearch(h.roles, role); held {
				return h.person
			}
			return person{}
		})
		for _, s := range runs(holders) {
			who := tree.Ref{Path: p, NodeID: s.value.nodeID}
			if q.shows(who) && q.shows(tree.RefTo(q.past.At(s.from), role)) {
				rows = append(rows, &pb.PastRole{Holder: q.describeAccess(who, s.span(s.value.disabled)), Grant: q.grantOf(p, role, s.from)})
			}
		}
	}
	return rows
}
