package access

import (
	"context"
	_ "embed"
	"encoding/json"
	"slices"

	"acquired/client"
	"acquired/cmd/acquired/access/universe"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The sample and Access Manager's files describe a whole tree, which cannot work beside the starter tree.

//go:embed sample.yaml
var sampleUniverse []byte

// detectFormat recognizes Access Manager's two layouts: a list of nodes, or a root with a path.
func detectFormat(content []byte) string {
	var top struct {
		Path  string     `json:"path"`
		Nodes []struct{} `json:"nodes"`
	}
	if json.Unmarshal(content, &top) == nil && (top.Path != "" || len(top.Nodes) > 0) {
		return oldUniverse
	}
	return ownUniverse
}

// modeForWholeTree replaces an unused tree. A whole tree changes the clauses at the top, so a cluster
// that is in use gets one only with a flag that asks for it.
func (f *universeFlags) modeForWholeTree(ctx context.Context, c *client.Client, existing []*pb.ExportedNode, asked universe.Mode) (_ universe.Mode, err error) {
	if asked == universe.Merge {
		return asked, nil
	}
	f.replacesStarter, err = mayReplaceStarter(ctx, c, existing)
	switch {
	case err != nil:
		return asked, err
	case f.replacesStarter:
		return universe.Replace, nil
	case asked == universe.Add && (f.sample || f.isDetected):
		err := fault.Conflict.New("this is a whole access tree, and the cluster is in use")
		return asked, cli.WithHint(err, "load it on a new cluster as the operator, or preview what it would remove with --replace --dry-run")
	}
	return asked, nil
}

// mayReplaceStarter reports whether replacing the tree loses nothing: it is empty or the unchanged
// starter tree, its user has no credentials, and the caller is an operator, who needs no rules.
func mayReplaceStarter(ctx context.Context, c *client.Client, existing []*pb.ExportedNode) (bool, error) {
	if !isStarter(existing) {
		return false, nil
	}
	me, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
	if err != nil || !me.Operator {
		return false, err
	}
	listed, err := c.Identity.Principals(ctx, &pb.PrincipalsRequest{})
	if err != nil {
		return false, err
	}
	for _, principal := range listed.Principals {
		if len(principal.Credentials) > 0 {
			return false, nil
		}
	}
	return true, nil
}

// isStarter reports whether a tree has nothing that the starter tree lacks.
func isStarter(existing []*pb.ExportedNode) bool {
	belongsToDomain := func(n *pb.ExportedNode) bool { return n.Node.Kind != "directory" && n.Node.Kind != "leaf" }
	if slices.ContainsFunc(existing, belongsToDomain) {
		return false
	}
	plan, err := universe.Starter().Plan(existing, universe.Replace)
	return err == nil && !slices.ContainsFunc(plan.Differences, func(d universe.Difference) bool { return !d.Added })
}
