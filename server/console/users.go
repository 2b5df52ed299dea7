package console

import (
	"cmp"
	"path"
	"slices"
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
	Users        list[userRow]
	// Prefix starts the name of a new user in the listed directory, such as "optics/".
	Prefix string
}

// userRow is a user in the list.
type userRow struct {
	*pb.Person
	Roles []heldRole
	userLogin
}

// userLogin is what the visitor may know of a user's login.
type userLogin struct {
	// Access is nil unless the visitor is the user, or administers the user.
	Access *person.Login
}

// LockedUntil returns the end of the user's lockout, or 0 if there is none now.
func (l userLogin) LockedUntil() int64 {
	if l.Access == nil || l.Access.Password.LockedUntilUnixNanos <= time.Now().UnixNano() {
		return 0
	}
	return l.Access.Password.LockedUntilUnixNanos
}

// userRows adds their roles and logins to the users that fetch lists.
func (v *visit) userRows(fetch fetchFunc[*pb.Person]) fetchFunc[userRow] {
	return func(cursor string, limit uint32) (all []userRow, next string, err error) {
		people, next, err := fetch(cursor, limit)
		for _, p := range people {
			node, err := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: p.Path})
			if isHidden(err) { // removed since
				continue
			}
			if err != nil {
				return nil, "", err
			}
			row := userRow{Person: p, Roles: rolesOf(node)}
			if row.Access, err = person.LoginOf(v.Context(), v.identity, p.Path); err != nil {
				return nil, "", err
			}
			all = append(all, row)
		}
		return all, next, err
	}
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
	if page.Users, err = fetchList(v, "cursor", rows, v.userRows(v.searchPeople(req))); err != nil {
		return err
	}
	return v.show("users", "Users", "acquired user list", page)
}

// userPage shows one user.
type userPage struct {
	*pb.Person
	// Administers reports that the visitor has Admin on the user.
	Administers bool
	// Renames reports that the visitor may change the login, and remove the user.
	Renames bool
	// ChangesRoles reports that the visitor may give the user some roles, and take them.
	ChangesRoles bool
	Permissions  list[permissionRow]
	// End is when the user will be disabled, or 0.
	End         int64
	Credentials []string
	Roles       []heldRole
	Projects    list[*pb.ProjectDescription]
	userLogin
}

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
	if page.Renames, err = v.canAny(need{"Write", path.Dir(page.Path)}); err != nil {
		return err
	}
	if page.ChangesRoles, err = mayChangeRoles(v, values{"principal": page.Path}); err != nil {
		return err
	}
	for _, held := range rolesOf(node) {
		revocable := page.Administers
		if !revocable && page.ChangesRoles && held.Path != "" {
			if revocable, err = v.canAny(need{"ApplyRole", held.Path}); err != nil {
				return err
			}
		}
		if !revocable {
			held.Number = ""
		}
		page.Roles = append(page.Roles, held)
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
