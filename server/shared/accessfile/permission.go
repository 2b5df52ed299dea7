package accessfile

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Everyone is the subject of a grant to all principals.
const Everyone path.Path = wordEveryone

// Grant gives an operation on a node and below it.
type Grant struct {
	Operation command.Operation
	// To is a role, a user, a workload or Everyone. A project is written as its member role.
	To path.Path
	// End is the log time at which it expires; 0 is never.
	End int64
}

// Denial refuses an operation on a node and below it.
type Denial struct {
	Operation command.Operation
	// To is a user or a workload.
	To path.Path
}

// permission is a grant or a denial, of a file or of a cluster.
type permission struct {
	permissionKey
	end int64
}

// permissionKey identifies a permission on its node.
type permissionKey struct {
	denied    bool
	to        path.Path
	operation command.Operation
}

// text describes the permission for people, as in "grant Read to /role/lab".
func (p permission) text() string {
	kind := "grant "
	if p.denied {
		kind = "denial "
	}
	return kind + p.operation.String() + " to " + string(p.to) + periodText(Period{End: p.end})
}

// isHidden reports whether the cluster withheld the subject's name.
func (p permission) isHidden() bool { return p.to != Everyone && p.to.Base() == "~hidden" }

func hiddenSubjectError(at path.Path) error {
	return fault.Denied.New("a grant or denial on %s names somebody who is hidden from you", at).With("path", string(at))
}

// permissions returns the node's denials, or its grants.
func (n *Node) permissions(denied bool) (all []permission) {
	if denied {
		for _, d := range n.Denials {
			all = append(all, permission{permissionKey{true, d.To, d.Operation}, 0})
		}
		return all
	}
	for _, g := range n.Grants {
		all = append(all, permission{permissionKey{false, g.To, g.Operation}, g.End})
	}
	return all
}

func (n *Node) addPermission(p permission) {
	if p.denied {
		n.Denials = append(n.Denials, Denial{Operation: p.operation, To: p.to})
	} else {
		n.Grants = append(n.Grants, Grant{Operation: p.operation, To: p.to, End: p.end})
	}
}

func (n *Node) sortPermissions() {
	slices.SortFunc(n.Grants, func(a, b Grant) int { return cmp.Or(cmp.Compare(a.To, b.To), cmp.Compare(a.Operation, b.Operation)) })
	slices.SortFunc(n.Denials, func(a, b Denial) int { return cmp.Or(cmp.Compare(a.To, b.To), cmp.Compare(a.Operation, b.Operation)) })
}

func (n Node) hasPermissions() bool { return len(n.Grants)+len(n.Denials)+n.countPlaceholders() > 0 }

// HasPermissions reports whether u has grants or denials.
func (u Universe) HasPermissions() bool { return slices.ContainsFunc(u.Nodes, Node.hasPermissions) }

// TakePermissions removes all grants and denials from the nodes of u, and returns nodes that have only those.
func (u Universe) TakePermissions() (taken Universe) {
	for i := range u.Nodes {
		n := &u.Nodes[i]
		if !n.hasPermissions() {
			continue
		}
		placeholders := slices.DeleteFunc(slices.Clone(n.Annotations), func(a Annotation) bool { return !a.isPlaceholder() })
		taken.Nodes = append(taken.Nodes, Node{Path: n.Path, Kind: n.Kind, Grants: n.Grants, Denials: n.Denials, Annotations: placeholders})
		n.Grants, n.Denials, n.Annotations = nil, nil, slices.DeleteFunc(n.Annotations, Annotation.isPlaceholder)
	}
	return taken
}

func permissionsByPath(entries []*pb.PermissionEntry) (map[path.Path][]permission, error) {
	byPath := make(map[path.Path][]permission)
	for _, entry := range entries {
		o, err := command.ParseOperation(entry.Operation)
		if err != nil {
			return nil, err
		}
		at := path.Path(entry.Path)
		byPath[at] = append(byPath[at], permission{permissionKey{entry.Denied, path.Path(entry.To), o}, entry.EndUnixNanos})
	}
	return byPath, nil
}

// permissionGroup is grants, or denials, that differ only in their operation.
type permissionGroup []permission

// groupPermissions returns the groups in the order of their subjects.
func groupPermissions(all []permission) (groups []permissionGroup) {
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b permission) int {
		return cmp.Or(cmp.Compare(a.to, b.to), cmp.Compare(a.end, b.end), cmp.Compare(a.operation, b.operation))
	})
	for i, one := range all {
		if i == 0 || one.to != all[i-1].to || one.end != all[i-1].end {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], one)
	}
	return groups
}

func (g permissionGroup) operationNames() (names []string) {
	for _, one := range g {
		names = append(names, one.operation.String())
	}
	return names
}

// change returns the change that adds the group to a node, or removes it.
func (g permissionGroup) change(at path.Path, remove bool) *pb.Change {
	operations, to := g.operationNames(), []string{string(g[0].to)}
	switch {
	case g[0].denied:
		return &pb.Change{Change: &pb.Change_Deny{Deny: &pb.DenyPermissionRequest{Path: string(at), Operations: operations, To: to, Remove: remove}}}
	case remove:
		return &pb.Change{Change: &pb.Change_Revoke{Revoke: &pb.RevokePermissionRequest{Path: string(at), Operations: operations, To: to}}}
	}
	return &pb.Change{Change: &pb.Change_Grant{Grant: &pb.GrantPermissionRequest{Path: string(at), Operations: operations, To: to, EndUnixNanos: g[0].end}}}
}

func (n *Node) checkPermissions() error {
	seen := make(map[permissionKey]bool)
	for _, one := range slices.Concat(n.permissions(false), n.permissions(true)) {
		switch {
		case seen[one.permissionKey]:
			return fault.Invalid.New("the %s is listed twice", one.text())
		case !one.denied && n.Path == path.Root && one.operation == command.Audit:
			return fault.Invalid.New("Audit on / cannot be granted: give the auditors' role instead")
		}
		seen[one.permissionKey] = true
	}
	return nil
}

// mayHoldRoles reports whether roles that are applied to a path have an effect.
func mayHoldRoles(p path.Path) bool { return tree.Users.Covers(p) || tree.Workloads.Covers(p) }

// parseSubject returns the subject of a grant or a denial as a cluster names it.
func parseSubject(name string, denied bool) (path.Path, error) {
	if strings.EqualFold(name, wordEveryone) && !denied {
		return Everyone, nil
	}
	p, err := path.Parse(name)
	isBelowTop := err == nil && !isTopLevel(p)
	switch {
	case isBelowTop && mayHoldRoles(p):
		return p, nil
	case denied:
		return "", fault.Invalid.New("a denial must name a user or a workload, not %.80q: to restrict access by role, write a clause", name)
	case isBelowTop && roleFolder.Covers(p):
		return p, nil
	// A project stands for its member role: /project/lab becomes /role/in/lab/+member.
	case isBelowTop && tree.Projects.Covers(p):
		return tree.ProjectRoles + p[len(tree.Projects):] + "/" + tree.MemberRole, nil
	}
	return "", fault.Invalid.New("a grant must name a role, a user, a workload, a project or everyone, not %.80q", name)
}
