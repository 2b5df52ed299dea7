package connector

import (
	"context"
	"slices"

	pb "acquired/proto/acquired/v1"
)

// omitTasksFormat4 removes the ids of array tasks if the cluster would refuse them. The first rescan
// after its upgrade adds them.
func (r *round) omitTasksFormat4(ctx context.Context, records []*pb.UsageRecord) error {
	if !slices.ContainsFunc(records, func(record *pb.UsageRecord) bool { return record.SlurmTask != "" }) {
		return nil
	}
	if !r.format3 {
		res, err := r.client.Usage.Imports(ctx, &pb.UsageImportsRequest{Resource: r.Resource, Limit: 1})
		if err != nil || res.SlurmTasksAccepted {
			return err
		}
	}
	for _, record := range records {
		record.SlurmTask = ""
	}
	return nil
}
