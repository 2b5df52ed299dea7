package acl

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// Describe returns a node with its own and its inherited annotations. An annotation is an applied role, a clause
// (an access rule) or a text.
var Describe = command.DefineQuery(&Commands, "acl.describe", mayDescribe, answerDescribe)

func mayDescribe(_ kv.Reader, req *pb.DescribeRequest) ([]command.Need, error) {
	return mayView(req.Path)
}

func answerDescribe(v *command.ReadView, req *pb.DescribeRequest) (*pb.DescribeResponse, error) {
	p, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	who := callerOf(v)
	n := tree.Find(v, p)
	if n == nil {
		return nil, command.NotFound(p)
	}
	res := &pb.DescribeResponse{Node: shown(n), Annotations: who.annotations(p)}
	for above := range p.Ancestors() {
		if above == p {
			break
		}
		for _, a := range who.inherited(above) {
			res.Inherited = append(res.Inherited, &pb.InheritedAnnotation{At: string(above), Annotation: a})
		}
	}
	return res, nil
}

// annotations returns a path's unexpired annotations, redacted for the subject and sorted by tag.
func (s *subject) annotations(p path.Path) (all []*pb.Annotation) {
	for _, role := range identity.Applied(s.r, p) {
		if !role.Ended(s.now) {
			all = append(all, s.showRole(role))
		}
	}
	for _, clause := range tree.Clauses(s.r, p) {
		if !clause.Ended(s.now) {
			all = append(all, s.showClause(clause))
		}
	}
	for _, text := range tree.Texts(s.r, p) {
		if shown, ok := s.visibleText(p, text); ok && !text.Ended(s.now) {
			a := showHeader(text.Tag, text.Header)
			a.Content = &pb.Annotation_Text{Text: shown}
			all = append(all, a)
		}
	}
	// Each of the three lists is already sorted, but the tag of a text can sort before or between the other two
	// tags.
	slices.SortStableFunc(all, func(a, b *pb.Annotation) int { return strings.Compare(a.Tag, b.Tag) })
	return all
}

// inherited returns the applied roles and clauses of a directory that are in force for its descendants.
func (s *subject) inherited(p path.Path) (all []*pb.Annotation) {
	for _, role := range identity.Applied(s.r, p) {
		if role.InForce(s.now) {
			all = append(all, s.showRole(role))
		}
	}
	for _, clause := range tree.Clauses(s.r, p) {
		if clause.InForce(s.now) && !clause.Local {
			all = append(all, s.showClause(clause))
		}
	}
	return all
}

func showHeader(tag string, h tree.Header) *pb.Annotation {
	return &pb.Annotation{Tag: tag, Unique: h.Unique, Version: h.Version, StartUnixNanos: h.Start, EndUnixNanos: h.End}
}

func (s *subject) showRole(role identity.AppliedRole) *pb.Annotation {
	a := showHeader(tagRole, role.Header)
	a.Content = &pb.Annotation_Role{Role: s.roleName(role.Role)}
	return a
}

func (s *subject) showClause(clause tree.Clause) *pb.Annotation {
	shown := &pb.Clause{Operation: clause.Operation.String(), Local: clause.Local, EndWidens: clause.EndWidens}
	if clause.Default {
		shown.IsDefault = new(true)
	}
	for _, set := range clause.Sets {
		shown.Sets = append(shown.Sets, &pb.RoleSet{Roles: s.roleNames(set)})
	}
	a := showHeader(tagClause, clause.Header)
	a.Content = &pb.Annotation_Clause{Clause: shown}
	return a
}

// roleNames converts roles for a response. The redacted roles come last, because their position in a sorted list
// would hint at their names.
func (s *subject) roleNames(set []path.Path) (names []*pb.RoleName) {
	var redacted []*pb.RoleName
	for _, role := range set {
		name := s.roleName(role)
		if name.Redacted {
			redacted = append(redacted, name)
			continue
		}
		names = append(names, name)
	}
	return append(names, redacted...)
}

// roleName converts a role for a response, and redacts it if the subject may not View it. A role that does not
// exist is shown as dangling, provided that the subject could View it if it existed.
func (s *subject) roleName(role path.Path) *pb.RoleName {
	if !s.mayKnowName(role) {
		return &pb.RoleName{Redacted: true}
	}
	return &pb.RoleName{Path: string(role), Dangling: tree.Find(s.r, role) == nil}
}
