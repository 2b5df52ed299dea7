//go:build !quick

package clustertest

import (
	"errors"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// TestLowDiskStopsWrites restarts one node with a minimum of free space that no disk has.
func TestLowDiskStopsWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const low, queue = "node3", "/queue/batch"
		var minFree uint64
		ctx, cluster := t.Context(), servertest.Start(t, servertest.Options{Configure: func(c *server.Config) { c.Limits.MinFreeBytes = minFree }})
		operator := cluster.Dial("node1", "node2")
		must := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		restart := func(minFreeBytes uint64) {
			minFree = minFreeBytes
			cluster.StartNode(low)
			cluster.WaitReady(low)
			time.Sleep(3 * time.Second) // virtual: the nodes greet each other every second
		}
		submit := &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"true"}}}}
		wantRefused := func() {
			t.Helper()
			for _, id := range cluster.IDs() {
				c := cluster.Dial(id)
				before, err := c.Cluster.Doctor(ctx, &pb.DoctorRequest{})
				if err != nil || !slices.Equal(before.LowDiskVoters, []string{low}) {
					t.Errorf("%s finds %q low on space (%v), want %s", id, before.GetLowDiskVoters(), err, low)
				}
				_, err = c.Job.Submit(ctx, submit)
				if f, ok := errors.AsType[*fault.Fault](err); !ok || f.Details["low_disk"] != low || f.Details["outcome"] != "definite" {
					t.Errorf("submit through %s: got %v, want a definite refusal for low disk space", id, err)
				}
			}
		}

		cluster.Principal("/user/ada")
		cluster.Make("/data/old")
		size := &pb.JobSize{CoreThousandths: 1000}
		must(operator.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}))
		must(operator.Job.Submit(ctx, submit))
		worker, err := operator.Job.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: size, LeaseSeconds: 3600})
		must(worker, err)
		take := &pb.TakeJobsRequest{Worker: worker.Worker, Free: size}
		taken, err := operator.Job.Take(ctx, take)
		must(taken, err)

		cluster.StopNode(low)
		restart(math.MaxUint64)
		must(operator.Cluster.TransferLeader(ctx, &pb.TransferLeaderRequest{Id: "node1"}))
		wantRefused()
		must(operator.Cluster.TransferLeader(ctx, &pb.TransferLeaderRequest{Id: low}))
		wantRefused()

		if _, err := operator.Job.Take(ctx, take); !errors.Is(err, fault.Exhausted) {
			t.Errorf("take: got %v, want exhausted, after which a worker goes on renewing its leases", err)
		}
		cluster.Credential("/user/ada")
		cluster.Change(servertest.Remove("/data/old"))
		must(operator.Job.Complete(ctx, &pb.CompleteJobRequest{Id: taken.Jobs[0].Id, Token: taken.Jobs[0].Token}))
		must(operator.Job.Queues(ctx, &pb.QueuesRequest{}))

		cluster.StopNode(low)
		time.Sleep(10 * time.Second)
		must(operator.Job.Submit(ctx, submit)) // a node that is down stops nothing
		restart(math.MaxUint64)
		wantRefused()
		cluster.StopNode(low)
		restart(0)
		must(operator.Job.Submit(ctx, submit))
	})
}

func TestLowDiskOfStandbyStopsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const standby = "remote"
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			if c.Node == standby {
				c.Standby, c.Limits.MinFreeBytes = true, math.MaxUint64
			}
		}})
		cluster.StartNode(standby)
		cluster.WaitReady(standby)
		time.Sleep(3 * time.Second)
		cluster.Make("/data/new")
	})
}
