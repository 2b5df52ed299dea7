package cluster

import (
	"context"
	"errors"
	"slices"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const auditorRole = "/role/auditor"

// auditorSteps returns the commands that add the starter tree's auditor role, unless somebody has
// Audit on the root already.
func auditorSteps(ctx context.Context, c *client.Client) (steps []string, err error) {
	root, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: "/"})
	if err != nil {
		return nil, err
	}
	isAudit := func(a *pb.Annotation) bool { return a.GetClause().GetOperation() == "Audit" }
	if len(root.Annotations) == 0 || slices.ContainsFunc(root.Annotations, isAudit) {
		return nil, nil // a tree that is still to be loaded brings its own
	}
	_, err = c.Acl.Describe(ctx, &pb.DescribeRequest{Path: auditorRole})
	switch {
	case errors.Is(err, fault.NotFound):
		steps = append(steps, "acquired acl create "+auditorRole)
	case err != nil:
		return nil, err
	}
	return append(steps, "acquired acl clause / --op Audit --to "+auditorRole), nil
}
