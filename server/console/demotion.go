package console

import (
	"path"
	"slices"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// This file is about replacing a manager and ending a deputy's role. Either person stays a member, so the project's page
// then offers to remove them.

// demotedParameter names that person, in the values of a form and in the address of the project's page.
const demotedParameter = "demoted"

func toProjectAfterDemotion(vs values) string {
	return address(toProject(vs), demotedParameter, vs[demotedParameter])
}

func completeProjectChange(v *visit, vs values, m proto.Message) error {
	req := m.(*pb.ChangeProjectRequest)
	req.Fields = typedFields(v, vs)
	if req.Manager != "" {
		p, _ := v.project.Describe(v.Context(), &pb.DescribeProjectRequest{Path: req.Path}) // the call reports an error
		vs[demotedParameter] = p.GetManager()
	}
	return nil
}

func rememberDeputy(_ *visit, vs values, _ proto.Message) error {
	vs[demotedParameter] = vs["principal"]
	return nil
}

// managerConsequences says what naming another manager does.
func managerConsequences(v *visit, m proto.Message) ([]string, error) {
	req := m.(*pb.ChangeProjectRequest)
	if req.Manager == "" {
		return nil, nil
	}
	p, err := v.project.Describe(v.Context(), &pb.DescribeProjectRequest{Path: req.Path})
	if err != nil || p.Manager == req.Manager {
		return nil, err
	}
	next := v.nameWithLogin(req.Manager)
	said := []string{next + " becomes the manager of " + p.Title + ", and controls its members, funds and files."}
	membership, err := v.membership(req.Path, req.Manager)
	if err != nil && !isHidden(err) && !isInvalid(err) {
		return nil, err
	}
	if membership == nil {
		said = append(said, next+" is not a member of the project, and becomes one.")
	}
	if p.Manager != v.Me.Principal {
		return said, nil
	}
	who, err := v.audience()
	if err != nil {
		return nil, err
	}
	managesParent, err := v.canAny(need{"Admin", path.Dir(req.Path)})
	if who.Administers || managesParent {
		return append(said, "You become an ordinary member."), err
	}
	return append(said, "You become an ordinary member, and cannot undo this. Only the new manager, a deputy or an administrator can."), err
}

// nameWithLogin tells apart the users who have the same full name.
func (v *visit) nameWithLogin(principal string) string {
	name, login := v.nameOf(principal), path.Base(principal)
	if name == login || name == principal {
		return name
	}
	return name + " (" + login + ")"
}

// demotedMember returns the person whom the page's address names, if that is an ordinary member other than the user.
func (v *visit) demotedMember(project string) (string, error) {
	principal := v.URL.Query().Get(demotedParameter)
	if principal == "" || principal == v.Me.Principal {
		return "", nil
	}
	m, err := v.membership(project, principal)
	if err != nil && !isHidden(err) && !isInvalid(err) {
		return "", err
	}
	if m == nil || leads(m) {
		return "", nil
	}
	return m.Principal, nil
}

// leads reports whether a member is the manager or a deputy.
func leads(m *pb.ProjectMember) bool {
	return slices.Contains(m.Roles, "manager") || slices.Contains(m.Roles, "deputy")
}
