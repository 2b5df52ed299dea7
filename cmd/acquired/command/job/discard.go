package job

import (
	"cmp"
	"context"

	"golang.org/x/sync/errgroup"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxConcurrentShows bounds the lookups before a cancellation.
const maxConcurrentShows = 16

// checkNoResultsDiscarded refuses to cancel a job that has finished, and has not been able to store its results.
func checkNoResultsDiscarded(ctx context.Context, c *client.Client, ids []string) error {
	stuck := make([]string, len(ids))
	var lookups errgroup.Group
	lookups.SetLimit(maxConcurrentShows)
	for i, id := range ids {
		lookups.Go(func() (err error) {
			stuck[i], err = findStuck(ctx, c, id)
			if fault.KindOf(err) != fault.Unavailable {
				return nil // Cancel reports a job that is missing or hidden
			}
			return err
		})
	}
	if err := lookups.Wait(); err != nil {
		return err
	}
	id := cmp.Or(stuck...)
	if id == "" {
		return nil
	}
	refusal := fault.Conflict.New("job %s has finished, and cancelling it would discard the results that it has not been able to store", id)
	return cli.WithHint(refusal.With("job", id), "see how to save them with acquired job why %s, or add --discard-results", id)
}

// findStuck returns the id of the job, or of a task of the array, that cannot store its results, or else "".
func findStuck(ctx context.Context, c *client.Client, id string) (string, error) {
	j, err := c.Job.Show(ctx, &pb.ShowJobRequest{Id: id})
	if err != nil {
		return "", err
	}
	if j.Tasks == nil {
		return idIfStuck(j), nil
	}
	for page, err := range client.Pages(ctx, c.Job.List, &pb.JobsRequest{Array: j.Id, State: "running"}) {
		if err != nil {
			return "", err
		}
		if task := cmp.Or(cli.Described(page.Jobs, idIfStuck)...); task != "" {
			return task, nil
		}
	}
	return "", nil
}

func idIfStuck(j *pb.JobDescription) string {
	if j.GetDiscardUnixNanos() == 0 {
		return ""
	}
	return cmp.Or(j.Task, j.Id)
}
