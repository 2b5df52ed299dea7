package advice

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// CheckQuota refuses the first quota for a resource of cores, memory, GPUs or jobs if the site's jobs would ignore it,
// and nothing else counts against it either. A caller without Read on the resource cannot know that, and is not
// refused.
func CheckQuota(ctx context.Context, c QuotaClients, set *pb.SetLimitRequest) error {
	resource, err := path.Parse(set.Resource)
	if err != nil || dimensionOf(ctx, c.Claim, resource) == "" {
		return nil // the call itself reports an invalid path
	}
	ignoredByJobs := Quota(ctx, c, set)
	if ignoredByJobs == "" || isCountedByAQueue(ctx, c.Job, resource) {
		return nil
	}
	isUsed, err := hasQuotaOrClaim(ctx, c.Claim, set.Resource)
	problem := fmt.Sprintf("nothing counts against %s", resource)
	switch {
	case isUsed || errors.Is(err, fault.Denied):
		return nil
	case errors.Is(err, fault.NotFound):
		problem = fmt.Sprintf(`%s does not exist (create it with "acquired resource create %[1]s"), and nothing counts against it`, resource)
	case err != nil:
		return err
	}
	const ifClaimed = `if a service will place claims on it instead, use "acquired quota set" with --for-claims`
	return fault.Conflict.New("the quota would have no effect, because %s; %s; %s", problem, ignoredByJobs, ifClaimed).With("resource", set.Resource)
}

// isCountedByAQueue reports whether running or brokered jobs count against a resource.
func isCountedByAQueue(ctx context.Context, c pb.JobClient, resource path.Path) bool {
	return slices.ContainsFunc(listQueues(ctx, c), func(q *pb.QueueDescription) bool {
		return countsJobs(q, resource) || q.GetBrokered() && resource.Covers(path.Path(q.Resource))
	})
}

// hasQuotaOrClaim reports whether a service seems to use the resource. One with quotas may hold no claim at the moment.
func hasQuotaOrClaim(ctx context.Context, c pb.ClaimClient, resource string) (bool, error) {
	quotas, err := c.Limits(ctx, &pb.LimitsRequest{Resource: resource, Limit: 1000})
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(quotas.Limits, restricts) {
		return true, nil
	}
	claims, err := c.Claims(ctx, &pb.ClaimsRequest{Resource: resource, Limit: 1})
	return len(claims.GetClaims()) > 0, err
}

func restricts(l *pb.ClaimLimit) bool {
	return len(l.Principals) > 0 || slices.ContainsFunc([]string{l.Total, l.EachProject, l.EachPrincipal, l.Largest}, isRestrictive)
}
