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

// auditorSteps returns the shell commands that add the auditor role, which new clusters have by default. It returns
// none if "/" already has an access rule (clause) for the Audit operation.
func auditorSteps(ctx context.Context, c *client.Client) (steps []string, err error) {
	root, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: "/"})
	if err != nil {
		return nil, err
	}
	isAudit := func(a *pb.Annotation) bool { return a.GetClause().GetOperation() == "Audit" }
	if len(root.Annotations) == 0 || slices.ContainsFunc(root.Annotations, isAudit) {
		return nil, nil // no annotations means that no access tree was loaded yet, and the starter tree has the role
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
