package scaler

import (
	"context"
	"errors"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// sampleSize is how many ready jobs are asked for their time limits.
const sampleSize = 16

// view is the state of the queue and its workers, as read at the start of a round (one pass of the scaler).
type view struct {
	now time.Time
	// settled is set if the cluster has been reachable for long enough that workers could join.
	settled bool
	// hosts has the hosts with workers. drained has the hosts that take no new jobs, including hosts without a worker.
	hosts   map[string]host
	drained map[string]bool
	ready   backlog
	// orphans is set if jobs are running without a worker, as they do while one has yet to store their results.
	orphans bool
	// limits are the time limits of some ready jobs. They are read only if an idle machine has a known shutdown time.
	limits []time.Duration
}

// host is what the cluster knows of the workers on a machine.
type host struct {
	running         uint32
	faulty, drained bool
	// until is when they stop; zero is unknown.
	until time.Time
}

func (s *scaler) look(ctx context.Context, now time.Time) (_ *view, err error) {
	v := &view{now: now, hosts: make(map[string]host), drained: make(map[string]bool)}
	var attended uint64
	for page, err := range client.Pages(ctx, s.client.Job.Workers, &pb.WorkersRequest{Queue: s.Queue, Limit: 1000}) {
		if err != nil {
			return nil, err
		}
		for _, name := range page.DrainedHosts {
			v.drained[name] = true
		}
		for _, w := range page.Workers {
			h := host{running: v.hosts[w.Host].running + w.Running, faulty: w.Fault != "", drained: w.DrainUnixNanos != 0}
			if w.UntilUnixNanos != 0 {
				h.until = time.Unix(0, w.UntilUnixNanos)
			}
			v.hosts[w.Host] = h
			if len(w.Queues) <= 1 { // otherwise its runs may be those of another queue
				attended += uint64(w.Running)
			}
		}
	}
	found, err := s.client.Job.Queues(ctx, &pb.QueuesRequest{Under: s.Queue, Limit: 1})
	if err != nil || len(found.Queues) == 0 {
		return v, err
	}
	v.orphans = found.Queues[0].Running > attended
	if v.ready, err = readBacklog(ctx, s.client, found.Queues[0]); err != nil {
		return nil, err
	}
	for name, h := range v.hosts {
		if v.ready.jobs > 0 && h.running == 0 && !h.until.IsZero() && s.machines[name] != nil {
			v.limits, err = s.readLimits(ctx)
			break
		}
	}
	return v, err
}

func (s *scaler) readLimits(ctx context.Context) (limits []time.Duration, err error) {
	listed, err := s.client.Job.List(ctx, &pb.JobsRequest{Queue: s.Queue, State: "ready", Limit: sampleSize})
	if err != nil {
		return nil, err
	}
	for _, j := range listed.Jobs {
		shown, err := s.client.Job.Show(ctx, &pb.ShowJobRequest{Id: j.Id})
		if err != nil && !errors.Is(err, fault.NotFound) {
			return nil, err
		}
		limits = append(limits, time.Duration(shown.GetSpec().GetTimeLimitSeconds())*time.Second)
	}
	return limits, nil
}
