package imported

import (
	"context"
	"math"
	"path"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// PastMembers returns everybody whom the history of permissions shows as a member of a project, by their
// paths then and now. It requires Audit on the project.
func PastMembers(ctx context.Context, c *client.Client, project *pb.ProjectDescription) (members []string, _ error) {
	status, err := c.History.Status(ctx, &pb.HistoryStatusRequest{})
	if err != nil {
		return nil, err
	}
	for _, period := range knownPeriods(status, project.CreatedUnixNanos) {
		req := &pb.PastMembersRequest{Project: project.Path, Period: period, Limit: 1000}
		for page, err := range client.Pages(ctx, c.History.Members, req) {
			if err != nil {
				return nil, err
			}
			for _, held := range page.Roles {
				if path.Base(held.Grant.GetRole()) == "+member" {
					members = append(members, held.Holder.Principal)
					if held.Holder.RenamedTo != "" {
						members = append(members, held.Holder.RenamedTo)
					}
				}
			}
		}
	}
	return members, nil
}

// knownPeriods returns the periods since a time that the history covers. Each restored backup leaves a gap.
func knownPeriods(status *pb.HistoryStatus, since int64) (periods []*pb.HistoryPeriod) {
	// The oldest history expires while the import runs, so start an hour after the limit of the retention.
	retained := time.Now().UTC().AddDate(0, 0, -int(status.RetentionDays)).Add(time.Hour)
	from := max(since, status.StartUnixNanos, retained.UnixNano())
	for _, gap := range status.Gaps {
		if from < gap.FromUnixNanos {
			periods = append(periods, &pb.HistoryPeriod{FromUnixNanos: from, UntilUnixNanos: gap.FromUnixNanos})
		}
		from = max(from, gap.UntilUnixNanos)
	}
	return append(periods, &pb.HistoryPeriod{FromUnixNanos: from, UntilUnixNanos: math.MaxInt64})
}
