package acl

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"slices"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/accessfile"
)

// This file loads complete access trees: the built-in sample, and the files of Access Manager, another service.
// Such a tree cannot work beside the starter tree, which is the access tree of a new cluster.

//go:embed sample.yaml
var sampleUniverse []byte

// detectAccessManager recognizes Access Manager's two layouts: a root with a path, or a list of nodes.
func detectAccessManager(content []byte) (isBoot, isDump bool) {
	var top struct {
		Path  string     `json:"path"`
		Nodes []struct{} `json:"nodes"`
	}
	if json.Unmarshal(content, &top) != nil {
		return false, false
	}
	return top.Path != "", len(top.Nodes) > 0
}

// parseAccessManager converts a file of Access Manager. A dump that is loaded with --format is converted as in earlier
// releases, so that reloading it changes nothing.
func (f *universeFlags) parseAccessManager(content []byte) (accessfile.Universe, []accessfile.Note, error) {
	if f.isWhole {
		return accessfile.ImportAccessManager(content)
	}
	u, notes, err := accessfile.ParseAccessManager(content)
	const advice = "to keep accounts, projects and drives closed, and to let plugins without a leaf mark log in, load the file without --format"
	return u, append(notes, accessfile.Note{Path: path.Root, Text: advice}), err
}

// planWholeTree requires --replace or --merge, because a whole tree changes the clauses at the top.
func (f *universeFlags) planWholeTree(ctx context.Context, c *client.Client, u accessfile.Universe, cluster accessfile.Cluster, mode accessfile.Mode) (accessfile.Plan, error) {
	if mode == accessfile.Add {
		err := fault.Conflict.New("the file contains a complete access tree, which would replace the cluster's")
		return accessfile.Plan{}, cli.WithHint(err, "add --replace, which removes all other users, roles and clauses; preview that with --dry-run")
	}
	isUnchanged := len(cluster.Permissions) == 0 && isStarter(cluster.Nodes)
	cluster.IsStarter = isUnchanged
	plan, err := u.PlanFor(cluster, mode)
	if conflict, ok := errors.AsType[*fault.Fault](err); ok && errors.Is(err, fault.Conflict) {
		if mode == accessfile.Merge {
			return plan, cli.WithHint(err, "use --replace, or --format access-manager if the file was first loaded with that flag")
		}
		return plan, cli.WithHint(err, "a load cannot change the kind of a node, so remove it first: acquired acl rm %s", conflict.Details["path"])
	}
	if err == nil && isUnchanged && mode == accessfile.Replace {
		f.replacesStarter, err = mayReplaceStarter(ctx, c)
	}
	return plan, err
}

// mayReplaceStarter reports whether an empty tree or the unchanged starter tree may be replaced without --force. Nobody
// can be locked out if no principal has credentials and the caller is an operator, whom no rules bind.
func mayReplaceStarter(ctx context.Context, c *client.Client) (bool, error) {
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
	plan, err := withoutDefaults(accessfile.Starter()).Plan(existing, accessfile.Replace)
	return err == nil && !slices.ContainsFunc(plan.Differences, func(d accessfile.Difference) bool { return !d.Added })
}
