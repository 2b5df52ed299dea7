package centre_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/slurm/sacct"
	"acquired/jepsen/internal/centre"
	pb "acquired/proto/acquired/v1"
)

// measureConnector makes the calls of the Slurm connector's round.
func (b *benchmark) measureConnector(t *testing.T) {
	for _, step := range []struct {
		name string
		call func(*site, context.Context) (int, error)
	}{
		{"resize all allowances", (*site).resizeAllowances},
		{"read the roster", (*site).readRoster},
		{"charge a job in each of 5 projects", (*site).chargeJobs},
		{"report the queue", (*site).reportQueue},
	} {
		b.measure(t, "connector: "+step.name, b.sites, func(s *site) (int, error) { return step.call(s, t.Context()) })
	}
}

func (s *site) resizeAllowances(ctx context.Context) (int, error) {
	req := s.AllowRequest(time.Now())
	s.resizes++
	quantity := uint64(100+s.resizes) * centre.BillingPerUnit
	for p := range s.Projects {
		req.Sizes = append(req.Sizes, &pb.AllowanceSize{Project: centre.ProjectPath(p), Want: quantity, Keep: quantity, Running: quantity})
	}
	res, err := s.clients[connector].Usage.Allow(ctx, req)
	return proto.Size(res), err
}

func (s *site) readRoster(ctx context.Context) (int, error) {
	req := &pb.RosterRequest{
		Resource: centre.Resource, Plan: centre.Plan, Measure: "billing", Tag: "slurm-account", Cluster: centre.Cluster, Limit: 1000,
	}
	size := 0
	for page, err := range client.Pages(ctx, s.clients[connector].Usage.Roster, req) {
		if err != nil {
			return 0, err
		}
		size += proto.Size(page)
	}
	return size, nil
}

// chargeJobs includes the busy and the wide project, one with a payer and one in debt.
func (s *site) chargeJobs(ctx context.Context) (int, error) {
	req := s.AllowRequest(time.Now())
	for p := range 5 {
		req.Records = append(req.Records, s.newJob(p, time.Now()).Record())
	}
	res, err := s.clients[connector].Usage.Allow(ctx, req)
	if slices.ContainsFunc(res.GetResults(), func(r *pb.UsageResult) bool { return r.State != "counted" }) {
		return 0, fmt.Errorf("not all jobs were counted: %v", res.Results)
	}
	return proto.Size(res), err
}

// reportQueue gives each project three running and two waiting jobs.
func (s *site) reportQueue(ctx context.Context) (int, error) {
	now := time.Now()
	req := &pb.ReportQueueRequest{Resource: centre.Resource, Connector: s.AllowRequest(now).Connector, ReadUnixNanos: now.UnixNano(), Last: true}
	for p := range s.Projects {
		for n := range 5 {
			id := strconv.Itoa(centre.FirstJobID + 2*s.Jobs + len(req.Jobs))
			job := &pb.QueuedJob{
				Id: id, Record: sacct.ID(id, s.End.Unix()), Project: centre.ProjectPath(p), Account: centre.Account(p),
				User: centre.Login(s.Member(p, n)), Partition: "cpu", State: "PENDING", Reason: "Priority",
				Cores: 1, TimeLimitSeconds: 3600, SubmitUnixNanos: s.End.UnixNano(), Quantity: centre.BillingPerUnit,
			}
			if n < 3 {
				job.State, job.Reason, job.StartUnixNanos = "RUNNING", "", s.End.UnixNano()
			}
			req.Jobs = append(req.Jobs, job)
		}
	}
	res, err := s.clients[connector].Usage.ReportQueue(ctx, req)
	return proto.Size(res), err
}

// reportQueues makes lists and pages show a live connector and its queue.
func (b *benchmark) reportQueues(t *testing.T) {
	for _, s := range b.sites {
		_, err := s.clients[connector].Usage.Allow(t.Context(), s.AllowRequest(time.Now()))
		check(t, err)
		_, err = s.reportQueue(t.Context())
		check(t, err)
	}
}
