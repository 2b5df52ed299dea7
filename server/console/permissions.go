package console

import (
	"path"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

// everyone is the subject of a grant to all principals.
const everyone = "everyone"

// specialOperations are those that mean something below one top-level directory only.
var specialOperations = map[string][]string{
	"account":  {"Spend"},
	"drive":    {"Share", "Publish"},
	"queue":    {"Submit", "Work"},
	"resource": {"Meter"},
	"role":     {"UseRole", "ApplyRole"},
	"user":     {"ApplyRole", "VouchFor"},
	"workload": {"ApplyRole", "VouchFor"},
}

// operationsFor returns, in the API's order, the operations that mean something on a path, and the extra ones.
func operationsFor(at string, extra []string) (operations []string) {
	top, _, _ := strings.Cut(strings.TrimPrefix(at, "/"), "/")
	wanted := slices.Concat([]string{"View", "Read", "Write", "Admin", "Audit"}, specialOperations[top], extra)
	for _, o := range command.Operations() {
		if at == "/" || slices.Contains(wanted, o.String()) {
			operations = append(operations, o.String())
		}
	}
	return operations
}

// restrictedOperations returns the operations that are named by a node's clauses (role-based access rules), except for
// clauses inherited from the root. An application can give any operation a meaning by writing such a clause.
func restrictedOperations(node *pb.DescribeResponse) (operations []string) {
	annotations := slices.Clone(node.GetAnnotations())
	for _, inherited := range node.GetInherited() {
		if inherited.At != "/" {
			annotations = append(annotations, inherited.Annotation)
		}
	}
	for _, a := range annotations {
		if clause := a.GetClause(); clause != nil {
			operations = append(operations, clause.Operation)
		}
	}
	return operations
}

// isHiddenName reports whether the API has replaced a name that the user may not see.
func isHiddenName(name string) bool { return strings.HasSuffix(name, "~hidden") }

var projectRoleHolders = map[string]string{"+member": "members", "+manager": "managers"}

// groupName returns a readable name for the subject of a grant, such as "members of /project/lab" for that project's
// member role. It returns a user's path unchanged.
func groupName(subject string) string {
	switch {
	case isUserPath(subject):
		return subject
	case isHiddenName(subject):
		top, _, _ := strings.Cut(strings.TrimPrefix(subject, "/"), "/")
		return "a hidden " + top
	}
	project, ok := strings.CutPrefix(path.Dir(subject), "/role/in/")
	if holders := projectRoleHolders[path.Base(subject)]; ok && holders != "" {
		return holders + " of /project/" + project
	}
	return subject
}

// permissionRow combines the grants, or the denials, that have the same subject, path and end time.
type permissionRow struct {
	Path, To   string
	Operations []string
	Denied     bool
	Until      int64
}

// Removal returns the URL of the form that removes the row's entries, or "" if the subject is hidden from the user.
func (r permissionRow) Removal() string {
	if isHiddenName(r.To) {
		return ""
	}
	name := "revoke-permission"
	if r.Denied {
		name = "remove-denial"
	}
	return formAddress(name, "path", r.Path, "to", r.To, "operations", strings.Join(r.Operations, ","))
}

// IsOnUsers reports whether the row's path is a user, or a directory of users.
func (r permissionRow) IsOnUsers() bool { return isAtOrBelow(r.Path, "/user") }

func permissionRows(entries []*pb.PermissionEntry) (all []permissionRow) {
	for _, e := range entries {
		i := slices.IndexFunc(all, func(r permissionRow) bool {
			return r.Path == e.Path && r.To == e.To && r.Denied == e.Denied && r.Until == e.EndUnixNanos && !isHiddenName(e.To)
		})
		if i < 0 {
			i, all = len(all), append(all, permissionRow{Path: e.Path, To: e.To, Denied: e.Denied, Until: e.EndUnixNanos})
		}
		all[i].Operations = append(all[i].Operations, e.Operation)
	}
	return all
}

// listPermissions returns a page of grants and denials.
func (v *visit) listPermissions(req *pb.ListPermissionsRequest) (list[permissionRow], error) {
	return fetchList(v, "grants_cursor", rows, func(cursor string, limit uint32) ([]permissionRow, string, error) {
		req.Cursor, req.Limit = cursor, limit // a row has at least one entry, so the rows fit the page too
		res, err := v.permission.List(v.Context(), req)
		return permissionRows(res.GetPermissions()), res.GetCursor(), err
	})
}

// entriesOn returns the grants and denials that apply to a path, as far as the user may know.
func (v *visit) entriesOn(path string) ([]*pb.PermissionEntry, error) {
	return fetchAll("grants and denials", func(cursor string, limit uint32) ([]*pb.PermissionEntry, string, error) {
		res, err := v.permission.List(v.Context(), &pb.ListPermissionsRequest{Path: path, Inherited: true, Cursor: cursor, Limit: limit})
		return res.GetPermissions(), res.GetCursor(), err
	})
}

// deniedPrincipals returns those who are denied an operation, or View, on a path, as far as the user may know.
func (v *visit) deniedPrincipals(path, operation string) (denied []string, err error) {
	entries, err := v.entriesOn(path)
	for _, e := range entries {
		blocks := e.Denied && (e.Operation == operation || e.Operation == "View")
		if blocks && !slices.Contains(denied, e.To) {
			denied = append(denied, e.To)
		}
	}
	return denied, err
}

// permissionsOf returns the grants and denials that name a principal or a role.
func (v *visit) permissionsOf(principal string) (list[permissionRow], error) {
	found, err := v.listPermissions(&pb.ListPermissionsRequest{To: principal})
	if isHidden(err) {
		return list[permissionRow]{Empty: true}, nil
	}
	return found, err
}
