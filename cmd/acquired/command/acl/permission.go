package acl

import (
	"context"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// A Permission is a grant or a denial of one operation, as it is printed.
type Permission struct {
	Path      string `json:"path"`
	Operation string `json:"operation"`
	// To is the subject in the form that --to accepts. A project's member role is shown as the project's path.
	To     string `json:"to"`
	Denied bool   `json:"denied"`
	// End is empty if it never expires.
	End string `json:"end"`
}

// Kind returns "grant" or "denial".
func (p Permission) Kind() string {
	if p.Denied {
		return "denial"
	}
	return "grant"
}

// text returns, for example, "Read: granted to /role/lab".
func (p Permission) text() string {
	if p.Denied {
		return p.Operation + ": denied to " + p.To
	}
	return p.Operation + ": granted to " + p.To
}

func describePermission(entry *pb.PermissionEntry) Permission {
	return Permission{entry.Path, entry.Operation, subjectText(entry.To), entry.Denied, cli.FormatNanos(entry.EndUnixNanos)}
}

// subjectText shows the member role of a project as the project.
func subjectText(to string) string {
	inProject, isProjectRole := strings.CutPrefix(to, "/role/in/")
	name, isMemberRole := strings.CutSuffix(inProject, "/+member")
	if isProjectRole && isMemberRole {
		return "/project/" + name
	}
	return to
}

// ListPermissions gathers the pages of a list of grants and denials, and returns the cursor of the rest.
func ListPermissions(ctx context.Context, c *client.Client, pages *cli.ListFlags, req *pb.ListPermissionsRequest) ([]Permission, string, error) {
	return cli.Gather(pages, func(cursor string, limit uint32) ([]Permission, string, error) {
		req.Cursor, req.Limit = cursor, limit
		page, err := c.Permission.List(ctx, req)
		return cli.Described(page.GetPermissions(), describePermission), page.GetCursor(), err
	})
}

// IsGranted reports whether a grant of an operation applies to a path, among the grants that the caller may see. If so,
// a new clause (access rule) on the path must be marked as a default, or the grant's subject could lose access.
func IsGranted(ctx context.Context, c *client.Client, operation, path string) (bool, error) {
	all, _, err := ListPermissions(ctx, c, &cli.ListFlags{}, &pb.ListPermissionsRequest{Path: path, Inherited: true})
	return slices.ContainsFunc(all, func(p Permission) bool { return !p.Denied && p.Operation == operation }), err
}
