package cluster

import (
	"context"
	"errors"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// defaultPaths are those whose clauses the starter tree marks as defaults.
var defaultPaths = []string{"/data", "/user", "/workload", "/role", "/account", "/queue", "/resource"}

// defaultsStep returns the command that lets grants pass the starter tree's clauses, or "" if somebody
// has marked one of them already. afterProjectSteps is set if those steps come first, which put clauses on all the paths.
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
