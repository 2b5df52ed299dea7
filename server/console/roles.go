package console

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// This file lists who holds a role, and which roles a user holds.

// heldRole is a role that was granted to a user, a workload or a directory of them.
type heldRole struct {
	// Path is empty if the role is hidden from the visitor.
	Name, Path, Holder string
	// From is 0 unless the role starts in the future, and Until is 0 if it does not end.
	From, Until int64
	// Number is that of its annotation, or empty if the visitor cannot revoke it here.
	Number string
	// ToDirectory reports that Holder is a directory, so that everybody in it holds the role.
	ToDirectory bool
}

func newHeldRole(holder string, a *pb.Annotation) heldRole {
	held := heldRole{
		Name: roleWords([]*pb.RoleName{a.GetRole()}), Path: a.GetRole().Path, Holder: holder,
		Until: a.EndUnixNanos, Number: strconv.FormatUint(a.Unique, 10),
	}
	if a.StartUnixNanos > time.Now().UnixNano() {
		held.From = a.StartUnixNanos
	}
	return held
}

// isProjectRole reports whether a role comes with membership of a project, and so cannot be granted or revoked itself.
func isProjectRole(role string) bool { return isAtOrBelow(role, "/role/in") }

// rolesOf returns a user's own and inherited roles, other than those in projects.
func rolesOf(user *pb.DescribeResponse) (roles []heldRole) {
	for _, a := range user.Annotations {
		if a.GetRole() != nil {
			roles = append(roles, newHeldRole(user.Node.Path, a))
		}
	}
	for _, inherited := range user.Inherited {
		if inherited.Annotation.GetRole() != nil && inherited.At != "/" { // nobody holds the roles of the root
			held := newHeldRole(inherited.At, inherited.Annotation)
			held.Number, held.ToDirectory = "", true
			roles = append(roles, held)
		}
	}
	return slices.DeleteFunc(roles, func(held heldRole) bool { return isProjectRole(held.Path) })
}

// isRole reports whether a node of the tree is a role.
func isRole(n *pb.Node) bool {
	if isProjectRole(n.GetPath()) { // the directories of these roles have the same kind as the roles
		return strings.HasPrefix(fileName(n.Path), "+")
	}
	return strings.HasPrefix(n.GetPath(), "/role/") && n.Kind != "directory"
}

// rolePart is the section of a role's page that lists its holders.
type rolePart struct {
	Users, Workloads list[heldRole]
	// Grantable reports that the visitor may grant and revoke the role.
	Grantable bool
	// ProjectPage is set for a role that comes with membership.
	ProjectPage string
	// Permissions are the grants to the role.
	Permissions list[permissionRow]
}

func (v *visit) describeRole(role string) (_ *rolePart, err error) {
	part := new(rolePart)
	if isProjectRole(role) {
		part.ProjectPage = pageOf("/project" + strings.TrimPrefix(strings.TrimSuffix(parentFolder(role), "/"), "/role/in"))
	} else if part.Grantable, err = v.can("ApplyRole", role); err != nil {
		return nil, err
	}
	if part.Users, err = v.holdersOfRole(role, "/user", "users_cursor", part.Grantable); err != nil {
		return nil, err
	}
	if part.Workloads, err = v.holdersOfRole(role, "/workload", "workloads_cursor", part.Grantable); err != nil {
		return nil, err
	}
	part.Permissions, err = v.permissionsOf(role)
	return part, err
}

// holdersOfRole returns a page of the holders below top. Roles are stored with their holders, so it examines them all.
func (v *visit) holdersOfRole(role, top, param string, isRevocable bool) (list[heldRole], error) {
	isOfRole := func(a *pb.Annotation) bool { return a.GetRole().GetPath() == role }
	export := func(cursor string, limit uint32) ([]*pb.ExportedNode, string, error) {
		res, err := v.acl.Export(v.Context(), &pb.ExportRequest{Path: top, Cursor: cursor, Limit: limit})
		return res.GetNodes(), res.GetCursor(), err
	}
	holding := filtered(export, maxItems, func(n *pb.ExportedNode) bool { return slices.ContainsFunc(n.Annotations, isOfRole) })
	nodes, err := scanList(v, param, rows, maxRoleFetches, holding)
	if isHidden(err) {
		return list[heldRole]{Empty: true}, nil
	}
	holders := list[heldRole]{Next: nodes.Next, Empty: nodes.Empty}
	for _, n := range nodes.Items {
		for _, a := range n.Annotations {
			if !isOfRole(a) {
				continue
			}
			held := newHeldRole(n.Node.Path, a)
			held.ToDirectory = n.Node.Kind == "directory"
			if !isRevocable {
				held.Number = ""
			}
			holders.Items = append(holders.Items, held)
		}
	}
	return holders, err
}

// maxRoleFetches lets one page of a role's holders examine 20,000 users.
const maxRoleFetches = 20

var roleLastDay = input{
	field: "changes.0.annotate.annotation.end_unix_nanos", label: "Last day", help: "In UTC. Without one, the role lasts until you revoke it.",
	inclusive: true, optional: true,
}

// grantThisRoleAction is the form grant-role for the page of a role.
var grantThisRoleAction = action{
	title: "Grant the role {role}", call: pb.Acl_Change_FullMethodName, allowed: requires("ApplyRole", "role"), button: "Grant",
	inputs: []input{
		{field: "changes.0.annotate.annotation.role.path", as: "role", fixed: true},
		{field: "changes.0.annotate.path", as: "principal", label: "To", kind: personKind},
		roleLastDay,
	},
	prepare: prepareRoleGrant, answer: confirmRoleGrant,
	next: toRole,
}

var toRole = toPage("role", "/role")

func prepareRoleGrant(v *visit, req proto.Message) error {
	grant := req.(*pb.ChangeRequest).Changes[0].GetAnnotate()
	grant.Annotation.Tag = roleTag
	if err := checkNotPast(grant.Annotation.EndUnixNanos, "end"); err != nil {
		return err
	}
	return checkHoldsRoles(grant.Path)
}

// confirmRoleGrant names the last day, and warns if the user keeps the role beyond it.
func confirmRoleGrant(v *visit, vs values, res proto.Message) (done string, warnings []string) {
	role, holder := vs["role"], vs["principal"]
	_, warnings = warnOfIneffectiveRole(v, vs, res)
	done = "Granted " + role + " to " + v.nameOf(holder)
	end, _ := parseDate(vs["end"], 24*time.Hour) // the form has checked it
	if end == 0 {
		return done + ".", warnings
	}
	lastsLonger := func(held heldRole) bool { return held.Path == role && (held.Until == 0 || held.Until > end) }
	node, err := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: holder})
	if err == nil && slices.ContainsFunc(rolesOf(node), lastsLonger) {
		warnings = append(warnings, "the user already held this role for longer, and keeps it unless you revoke that")
	}
	return done + " until " + lastDay(end) + ".", warnings
}

// roleDetour points out that a grant on a role is about managing it, and gives it to nobody.
func roleDetour(v *visit, path string) *detour {
	if !isAtOrBelow(path, "/role") || isProjectRole(path) {
		return nil
	}
	node, _ := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: path}) // the form reports an error
	if !isRole(node.GetNode()) {
		return nil
	}
	const text = "This lets somebody see or manage the role. It does not give them the role."
	return &detour{text, "Grant the role instead", formAddress("grant-this-role", "role", path)}
}
