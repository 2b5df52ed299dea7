package accessfile

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Cluster is the state of a cluster, as read by the caller.
type Cluster struct {
	// Nodes are from Acl.Export, and Permissions from Permission.List.
	Nodes       []*pb.ExportedNode
	Permissions []*pb.PermissionEntry
	// Now is the time in nanoseconds since 1970. A plan leaves out the grants that have expired by then.
	Now int64
	// Caller is the principal who applies a plan, if known. Denials that name the caller are added last, so that they
	// cannot block the other changes.
	Caller path.Path
	// IsStarter is set if the cluster still has the tree that it was created with. Nobody has chosen the default marks
	// of that tree, so Replace removes them without a warning.
	IsStarter bool
}

// Join combines the pages of an export, which FromExport has converted, and adds the cluster's grants and denials. It
// returns fault.Denied if a subject is hidden.
func Join(pages []Universe, permissions []*pb.PermissionEntry) (Universe, error) {
	var nodes [][]Node
	for _, page := range pages {
		nodes = append(nodes, page.Nodes)
	}
	u := Universe{Nodes: slices.Concat(nodes...)}
	sortNodes(u.Nodes)
	byPath, err := permissionsByPath(permissions)
	if err != nil {
		return Universe{}, err
	}
	for i := range u.Nodes {
		n := &u.Nodes[i]
		for _, one := range byPath[n.Path] {
			if one.isHidden() {
				return Universe{}, hiddenSubjectError(n.Path)
			}
			n.addPermission(one)
		}
		n.sortPermissions()
	}
	return u, nil
}

// FromExport converts a cluster's exported nodes. It returns fault.Denied if a role is redacted, because the
// result would be incomplete. For grants and denials, see Join.
func FromExport(exported []*pb.ExportedNode) (Universe, error) {
	var u Universe
	for _, e := range exported {
		n, err := fromExported(e)
		if err != nil {
			return Universe{}, err
		}
		u.Nodes = append(u.Nodes, n)
	}
	sortNodes(u.Nodes)
	return u, nil
}

func fromExported(e *pb.ExportedNode) (n Node, err error) {
	if n.Path, err = path.Parse(e.GetNode().GetPath()); err != nil {
		return n, err
	}
	kind, ok := parseKind(e.GetNode().GetKind())
	if !ok {
		return n, fault.Invalid.New("%s: unknown node kind %.40q", n.Path, e.GetNode().GetKind())
	}
	n.Kind, n.Source = kind, e.GetLink().GetSource()
	for _, a := range e.Annotations {
		if err := n.addExported(a, sourceOf(e, a)); err != nil {
			return n, err
		}
	}
	slices.SortFunc(n.Roles, func(a, b Role) int { return strings.Compare(string(a.Role), string(b.Role)) })
	return n, nil
}

// sourceOf returns the identity source that manages an annotation of a node, or "".
func sourceOf(e *pb.ExportedNode, a *pb.Annotation) string {
	for _, managed := range e.GetLink().GetAnnotations() {
		if managed.Tag == a.Tag && managed.Unique == a.Unique {
			return managed.Source
		}
	}
	return ""
}

// addExported adds an exported annotation to the node, as a role, a clause or a text.
func (n *Node) addExported(a *pb.Annotation, source string) error {
	period := Period{Start: a.StartUnixNanos, End: a.EndUnixNanos}
	switch content := a.Content.(type) {
	case *pb.Annotation_Role:
		role, err := n.roleName(content.Role)
		n.Roles = append(n.Roles, Role{Role: role, Period: period, Source: source})
		return err
	case *pb.Annotation_Clause:
		o, err := command.ParseOperation(content.Clause.GetOperation())
		if err != nil {
			return err
		}
		c := Clause{Unique: a.Unique, Operation: o, Local: content.Clause.Local, EndWidens: content.Clause.EndWidens, Period: period}
		c.Default = content.Clause.GetIsDefault()
		for _, exported := range content.Clause.Sets {
			var set []path.Path
			for _, name := range exported.GetRoles() {
				role, err := n.roleName(name)
				if err != nil {
					return err
				}
				set = append(set, role)
			}
			c.Sets = append(c.Sets, normalSet(set))
		}
		n.Clauses = append(n.Clauses, c)
		return nil
	}
	n.Annotations = append(n.Annotations, Annotation{Tag: a.Tag, Unique: a.Unique, Text: a.GetText(), Period: period, Source: source})
	return nil
}

func (n *Node) roleName(name *pb.RoleName) (path.Path, error) {
	if name.GetRedacted() {
		return "", fault.Denied.New("the export would be incomplete: a role on %s is hidden from you", n.Path).With("path", string(n.Path))
	}
	return path.Parse(name.GetPath())
}

func (r *Role) proto() *pb.Annotation {
	return &pb.Annotation{
		Tag: tagRole, StartUnixNanos: r.Start, EndUnixNanos: r.End,
		Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: string(r.Role)}},
	}
}

func (c *Clause) proto() *pb.Annotation {
	clause := &pb.Clause{Operation: c.Operation.String(), Local: c.Local, EndWidens: c.EndWidens}
	if c.Default {
		clause.IsDefault = new(true)
	}
	for _, roles := range c.Sets {
		set := &pb.RoleSet{}
		for _, role := range roles {
			set.Roles = append(set.Roles, &pb.RoleName{Path: string(role)})
		}
		clause.Sets = append(clause.Sets, set)
	}
	return &pb.Annotation{
		Tag: tagClause, Unique: c.Unique, StartUnixNanos: c.Start, EndUnixNanos: c.End,
		Content: &pb.Annotation_Clause{Clause: clause},
	}
}

func (a *Annotation) proto() *pb.Annotation {
	return &pb.Annotation{
		Tag: a.Tag, Unique: a.Unique, StartUnixNanos: a.Start, EndUnixNanos: a.End,
		Content: &pb.Annotation_Text{Text: a.Text},
	}
}
