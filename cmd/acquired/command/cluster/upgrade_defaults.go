package cluster

import (
	"context"
	"errors"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A clause is an access rule on a path. A grant, which gives somebody access to a path, overrides only the clauses that
// are marked as defaults. New clusters mark their top-level clauses, and this file suggests the same for older ones.

// defaultPaths are the paths whose clauses a new cluster marks as defaults.
var defaultPaths = []string{"/data", "/user", "/workload", "/role", "/account", "/queue", "/resource"}

// defaultsStep returns the command that marks the clauses on defaultPaths as defaults. It returns "" if there are no
// such clauses, or one is marked already. Set afterProjectSteps if the operator will first run the commands from
// projectSteps, because those put clauses on all the paths.
func defaultsStep(ctx context.Context, c *client.Client, afterProjectSteps bool) (string, error) {
	var paths []string
	for _, path := range defaultPaths {
		node, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: path})
		if err != nil && !errors.Is(err, fault.NotFound) {
			return "", err
		}
		hasClauses := false
		for _, a := range node.GetAnnotations() {
			if a.GetClause().GetIsDefault() {
				return "", nil
			}
			hasClauses = hasClauses || a.GetClause() != nil
		}
		if hasClauses || afterProjectSteps {
			paths = append(paths, path)
		}
	}
	if len(paths) == 0 {
		return "", nil
	}
	return "acquired acl mark-default " + strings.Join(paths, " "), nil
}

// defaultsSteps is defaultsStep for upgrade --check.
func defaultsSteps(ctx context.Context, c *client.Client) ([]string, error) {
	earlier, err := projectSteps(ctx, c)
	if err != nil {
		return nil, err
	}
	step, err := defaultsStep(ctx, c, len(earlier) > 0)
	if step == "" {
		return nil, err
	}
	return []string{step}, nil
}
