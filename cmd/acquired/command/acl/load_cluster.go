package acl

import (
	"context"
	"slices"
	"time"

	"acquired/client"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/accessfile"
)

// readCluster returns the whole tree.
func readCluster(ctx context.Context, c *client.Client, withPermissions bool) (cluster accessfile.Cluster, err error) {
	cluster.Now = time.Now().UnixNano()
	cluster.Nodes, _, err = pages(&limitFlag{}, func(cursor string, most uint32) ([]*pb.ExportedNode, string, error) {
		answer, err := c.Acl.Export(ctx, &pb.ExportRequest{Path: "/", Cursor: cursor, Limit: most})
		return answer.GetNodes(), answer.GetCursor(), err
	})
	if err != nil || !withPermissions {
		return cluster, err
	}
	cluster.Permissions, err = readPermissions(ctx, c, "/")
	return cluster, err
}

// readPermissions returns the grants and denials at and below a path.
func readPermissions(ctx context.Context, c *client.Client, under string) ([]*pb.PermissionEntry, error) {
	permissions, _, err := pages(&limitFlag{}, func(cursor string, most uint32) ([]*pb.PermissionEntry, string, error) {
		answer, err := c.Permission.List(ctx, &pb.ListPermissionsRequest{Path: under, Cursor: cursor, Limit: most})
		return answer.GetPermissions(), answer.GetCursor(), err
	})
	return permissions, err
}

// withoutUnrelatedAnnotations keeps only the name and kind of the nodes that loading a file cannot change.
// Their annotations may name roles that are hidden from the caller, which a plan refuses.
func withoutUnrelatedAnnotations(existing []*pb.ExportedNode, u accessfile.Universe, mode accessfile.Mode) []*pb.ExportedNode {
	inFile := make(map[path.Path]bool, len(u.Nodes))
	for i := range u.Nodes {
		inFile[u.Nodes[i].Path] = true
	}
	nodes := slices.Clone(existing)
	for i, n := range nodes {
		p := path.Path(n.Node.Path)
		mayChange := inFile[p]
		if mode == accessfile.Replace {
			for above := range p.Ancestors() {
				mayChange = mayChange || inFile[above]
			}
		}
		if !mayChange {
			nodes[i] = &pb.ExportedNode{Node: n.Node}
		}
	}
	return nodes
}

// withoutDefaults returns a copy that does not say which clauses are defaults.
func withoutDefaults(u accessfile.Universe) accessfile.Universe {
	nodes := slices.Clone(u.Nodes)
	for i := range nodes {
		clauses := slices.Clone(nodes[i].Clauses)
		for j := range clauses {
			clauses[j].Default, clauses[j].Strict = false, false
		}
		nodes[i].Clauses = clauses
	}
	return accessfile.Universe{Nodes: nodes}
}

// deniedCaller returns the caller's path if a denial in the file could apply to the caller, and otherwise "".
func deniedCaller(ctx context.Context, c *client.Client, u accessfile.Universe) (path.Path, error) {
	if !u.HasPermissions() {
		return "", nil
	}
	me, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
	if err != nil || me.Operator {
		return "", err
	}
	return path.Path(me.Principal), nil
}
