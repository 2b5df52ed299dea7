package web

import (
	"slices"
	"strconv"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// person is a user with their contact details.
type person struct{ Path, Name, Email string }

// people lists the users at and below a path.
func (v *visit) people(under string) fetchFunc[person] {
	return func(cursor string, limit uint32) (all []person, _ string, _ error) {
		res, err := v.acl.Export(v.Context(), &pb.ExportRequest{Path: under, Cursor: cursor, Limit: limit})
		for _, n := range res.GetNodes() {
			p := personOf(n.Node.Path, n.Annotations)
			if n.Node.Kind != "leaf" {
				p = person{} // kept, so that positions agree with the API's
			}
			all = append(all, p)
		}
		return all, res.GetCursor(), err
	}
}

func personOf(path string, annotations []*pb.Annotation) person {
	p := person{Path: path}
	for _, a := range annotations {
		switch a.Tag {
		case "display-name":
			p.Name = a.GetText()
		case "email":
			p.Email = a.GetText()
		}
	}
	return p
}

// findPeople lists the users whose name or address contains text.
func (v *visit) findPeople(under, text string) fetchFunc[person] {
	batch := uint32(maxNodes)
	if text == "" {
		batch = 2 * rows
	}
	return filtered(v.people(under), batch, func(p person) bool {
		return p.Path != "" && matches(text, strings.TrimPrefix(p.Path, "/user/"), p.Path, p.Name, p.Email)
	})
}

// usersPage lists users.
type usersPage struct {
	Text         string
	OnlyDisabled bool
	Users        list[person]
	Disabled     map[string]bool
}

// maxUserFetches keeps a search fast. Each fetch examines up to maxNodes users.
const maxUserFetches = 2

func users(v *visit) error {
	under := strings.TrimSuffix("/user/"+strings.Trim(v.PathValue("path"), "/"), "/")
	node, err := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: under})
	if err != nil {
		return err
	}
	if node.Node.Kind == "leaf" {
		return user(v, node)
	}
	page := usersPage{Text: v.searched(), OnlyDisabled: v.URL.Query().Has("disabled"), Disabled: make(map[string]bool)}
	disabled, err := fetchAll("disabled users", func(cursor string, limit uint32) ([]*pb.Principal, string, error) {
		res, err := v.identity.Principals(v.Context(), &pb.PrincipalsRequest{Under: under, Disabled: true, Cursor: cursor, Limit: limit})
		return res.GetPrincipals(), res.GetCursor(), err
	})
	if err != nil {
		return err
	}
	for _, p := range disabled {
		page.Disabled[p.Path] = true
	}
	fetch := v.findPeople(under, page.Text)
	if page.OnlyDisabled {
		fetch = filtered(v.people(under), maxNodes, func(p person) bool { return page.Disabled[p.Path] && matches(page.Text, p.Path, p.Name, p.Email) })
	}
	if page.Users, err = scanList(v, "cursor", rows, maxUserFetches, fetch); err != nil {
		return err
	}
	return v.show("users", "Users", "acquired identity list", page)
}

// userPage shows one user.
type userPage struct {
	person
	Disabled bool
	// Administers reports that the visitor has Admin on the user.
	Administers bool
	Credentials []string
	Roles       []heldRole
	Projects    list[*pb.ProjectDescription]
}

// heldRole is a role of a user. Number is that of its annotation, or empty if the role is inherited.
type heldRole struct{ Name, Number string }

func user(v *visit, node *pb.DescribeResponse) error {
	page := userPage{person: personOf(node.Node.Path, node.Annotations)}
	annotations := slices.Clone(node.Annotations)
	for _, inherited := range node.Inherited {
		annotations = append(annotations, inherited.Annotation)
	}
	for i, a := range annotations {
		if role := a.GetRole(); role != nil && !strings.HasPrefix(role.Path, "/role/in/") {
			held := heldRole{Name: roleWords([]*pb.RoleName{role})}
			if i < len(node.Annotations) {
				held.Number = strconv.FormatUint(a.Unique, 10)
			}
			page.Roles = append(page.Roles, held)
		}
	}
	res, err := v.identity.Principals(v.Context(), &pb.PrincipalsRequest{Under: page.Path})
	if err != nil {
		return err
	}
	for _, p := range res.Principals {
		page.Disabled, page.Credentials = p.Disabled, p.Credentials
	}
	if page.Projects, err = fetchList(v, "cursor", rows, v.projectsIn(&pb.ProjectsRequest{Member: page.Path})); err != nil {
		return err
	}
	if page.Administers, err = v.can("Admin", page.Path); err != nil {
		return err
	}
	return v.show("user", page.Path, "acquired acl describe "+page.Path, page)
}

// keysPage lists the user's own keys.
type keysPage struct {
	AccessKeys []*pb.AccessKey
	SSHKeys    []*pb.Annotation
}

func keys(v *visit) error {
	access, err := v.identity.AccessKeys(v.Context(), &pb.AccessKeysRequest{Principal: v.Me.Principal})
	if err != nil {
		return err
	}
	node, err := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: v.Me.Principal})
	if err != nil && !isHidden(err) {
		return err
	}
	ssh := slices.DeleteFunc(node.GetAnnotations(), func(a *pb.Annotation) bool { return a.Tag != sshKeyTag })
	return v.show("keys", "Your keys", "", keysPage{access.Keys, ssh})
}
