package scaler

import (
	"context"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// backlog describes the ready jobs. jobs counts the ones that are within their quotas, and newest is the id of the
// newest.
type backlog struct {
	jobs   int
	newest string
}

func readBacklog(ctx context.Context, c *client.Client, queue *pb.QueueDescription) (b backlog, err error) {
	startable := queue.Ready - queue.OverQuota
	if queue.Paused || startable == 0 {
		return b, nil
	}
	listed, err := c.Job.List(ctx, &pb.JobsRequest{Queue: queue.Path, State: "ready", Limit: 1})
	if err != nil || len(listed.Jobs) == 0 {
		return b, err
	}
	return backlog{int(min(startable, maxMachines*1000)), listed.Jobs[0].Id}, nil
}

// stuckJobs is a backlog that an idle machine did not take, for example because the jobs are too
// large. They get one machine at a time, with a backoff that does not delay any other job.
type stuckJobs struct {
	backlog
	attempts int
	retry    time.Time
}

// demand returns how many of the ready jobs justify starting machines.
func (s *stuckJobs) demand(ready backlog, now time.Time) int {
	if ready.jobs < s.jobs { // some have started or were cancelled, so the rest may not be stuck
		*s = stuckJobs{}
	}
	// Stuck jobs do not count, but one machine is justified if a new job has arrived or the backoff has passed.
	if ready.jobs > 0 && (ready.newest != s.newest || !now.Before(s.retry)) {
		return max(ready.jobs-s.jobs, 1)
	}
	return ready.jobs - s.jobs
}
