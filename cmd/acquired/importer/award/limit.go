package award

import (
	"context"
	"math/big"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/importer/imported"
	pb "acquired/proto/acquired/v1"
)

// limitTag is the annotation that stores the Slurm limit behind an imported balance, as "RESOURCE AMOUNT". A
// later import from a portal uses it to tell how much the award has grown.
const limitTag = "slurm-limit"

// RecordLimit stores the Slurm limit of a project whose balance has just been imported.
func RecordLimit(ctx context.Context, c *client.Client, project, resource string, limit *big.Rat) error {
	node, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: project})
	if err != nil {
		return err
	}
	limits := imported.ParseLists(node.Annotations, limitTag)
	limits[strings.ToLower(resource)] = []string{Format(limit)}
	return limits.Store(ctx, c, project, limitTag)
}

// usedInSlurm returns the usage that the import of a balance has subtracted, or 0 if its limit is unknown.
func (b *Books) usedInSlurm(a *pb.ProjectAllocation) *big.Rat {
	for resource, amounts := range imported.ParseLists(b.Annotations, limitTag) {
		limit, ok := new(big.Rat).SetString(amounts[0])
		if ok && slices.ContainsFunc(a.Resources, func(r string) bool { return strings.EqualFold(r, resource) }) {
			return atLeastZero(sub(limit, amountOf(a.Granted)))
		}
	}
	return new(big.Rat)
}
