package acl

import (
	"context"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// A Permission is a grant or a denial of one operation, as it is printed.
type Permission struct {
	Path      string `json:"path"`
	Operation string `json:"operation"`
	// To is the subject as --to takes it, so the members of a project are that project.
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
