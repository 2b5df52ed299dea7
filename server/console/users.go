package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/person"
)

// searchPeople lists the users that a search finds.
func (v *visit) searchPeople(req *pb.SearchPeopleRequest) fetchFunc[*pb.Person] {
	return func(cursor string, limit uint32) ([]*pb.Person, string, error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := pb.NewPeopleClient(v.Caller).Search(v.Context(), req)
		return res.GetPeople(), res.GetCursor(), err
	}
}

// usersPage lists users.
type usersPage struct {
	Text         string
	OnlyDisabled bool
	Users        list[*pb.Person]
	// Prefix starts the name of a new user in the listed directory, such as "optics/".
	Prefix string
}

func users(v *visit) error {
	under := strings.TrimSuffix("/user/"+strings.Trim(v.PathValue("path"), "/"), "/")
	node, err := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: under})
	if err != nil {
		return err
	}
	if node.Node.Kind == "leaf" {
		return user(v, node)
	}
	page := usersPage{Text: v.searched(), OnlyDisabled: v.URL.Query().Has("disabled")}
	page.Prefix = strings.TrimPrefix(under+"/", "/user/")
	req := &pb.SearchPeopleRequest{Text: page.Text, Under: under, Disabled: page.OnlyDisabled}
	if page.Users, err = fetchList(v, "cursor", rows, v.searchPeople(req)); err != nil {
		return err
	}
	return v.show("users", "Users", "acquired user list", page)
}

// userPage shows one user.
type userPage struct {
	*pb.Person
	// Administers reports that the visitor has Admin on the user.
	Administers bool
	// ChangesRoles reports that the visitor may give the user some roles, and take them.
	ChangesRoles bool
	Permissions  list[permissionRow]
	// End is when the user will be disabled, or 0.
	End         int64
	Credentials []string
	Roles       []heldRole
	Projects    list[*pb.ProjectDescription]
	// Access is nil unless the visitor is the user, or administers the user.
	Access *person.Login
}

// LockedUntil returns the end of the user's lockout, or 0 if there is none now.
func (p userPage) LockedUntil() int64 {
	if until := p.Access.Password.LockedUntilUnixNanos; until > time.Now().UnixNano() {
		return until
	}
	return 0
}

// heldRole is a role of a user. Number is that of its annotation, or empty if the visitor cannot revoke it here.
type heldRole struct{ Name, Path, Number string }

func user(v *visit, node *pb.DescribeResponse) error {
	found, err := person.Match(v.Context(), pb.NewPeopleClient(v.Caller), []string{node.Node.Path})
	if err == nil {
		err = person.Refusal(found[0])
	}
	if err != nil {
		return err
	}
	page := userPage{Person: found[0].Person}
	if page.Administers, err = v.can("Admin", page.Path); err != nil {
		return err
	}
	if page.ChangesRoles, err = mayChangeRoles(v, values{"principal": page.Path}); err != nil {
		return err
	}
	annotations := slices.Clone(node.Annotations)
	for _, inherited := range node.Inherited {
		annotations = append(annotations, inherited.Annotation)
	}
	for i, a := range annotations {
		if role := a.GetRole(); role != nil && !strings.HasPrefix(role.Path, "/role/in/") {
			held := heldRole{Name: roleWords([]*pb.RoleName{role}), Path: role.Path}
			revocable := page.Administers
			if !revocable && page.ChangesRoles && role.Path != "" {
				if revocable, err = v.canAny(need{"ApplyRole", role.Path}); err != nil {
					return err
				}
			}
			// Inherited roles follow the user's own in annotations, and cannot be revoked on this page.
			if revocable && i < len(node.Annotations) {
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
		page.Credentials = p.Credentials
		page.End = p.EndUnixNanos
	}
	if page.Access, err = person.LoginOf(v.Context(), v.identity, page.Path); err != nil {
		return err
	}
	if page.Projects, err = fetchList(v, "cursor", rows, v.projectsIn(&pb.ProjectsRequest{Member: page.Path})); err != nil {
		return err
	}
	if page.Permissions, err = v.permissionsOf(page.Path); err != nil {
		return err
	}
	return v.show("user", cmp.Or(page.DisplayName, page.Login), "acquired user show "+page.Path, page)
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
