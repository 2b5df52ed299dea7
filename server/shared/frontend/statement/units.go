package statement

import (
	"context"
	"errors"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// ExplainUnits replaces each unit in a statement by the explicit form from [pricing.ChargedUnit], such as "GiB-month
// (30 days)". It leaves a unit unchanged if the resource was removed or is hidden from the caller.
func ExplainUnits(ctx context.Context, usage pb.UsageClient, s *pb.UsageStatementResponse) error {
	plans := make(map[string][]*pb.UsagePlan)
	for _, asset := range s.Assets {
		for _, l := range asset.Lines {
			if _, known := plans[l.Resource]; !known && l.Unit != "" {
				versions, err := pricing.VersionsFrom(ctx, usage, l.Resource, 0)
				if err != nil && !errors.Is(err, fault.NotFound) && !errors.Is(err, fault.Denied) && !errors.Is(err, fault.Invalid) {
					return err
				}
				plans[l.Resource] = versions
			}
			l.Unit = chargedUnit(l, plans[l.Resource])
		}
	}
	return nil
}

// chargedUnit returns the explicit unit from the last version of the line's plan that had started by the line's month
// and has the same metric and unit.
func chargedUnit(l *pb.UsageStatementLine, versions []*pb.UsagePlan) string {
	name := l.Unit
	for _, version := range versions {
		hasStarted := time.Unix(0, version.FromUnixNanos).UTC().Format(monthLayout) <= l.Period
		if m := pricing.FindMetric(version, l.Metric); m != nil && m.Unit == l.Unit && version.Name == l.Plan && hasStarted {
			name = pricing.ChargedUnit(m)
		}
	}
	return name
}
