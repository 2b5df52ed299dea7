//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

func TestWatchersNoticeARestore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		c := cluster.Operator()
		cluster.Make("/data/kept")
		backup := save(t, c, leaderOf(t, c))
		cluster.Make("/data/lost")
		lost := c.Index()
		// watch returns a function that waits for the next event.
		watch := func(after uint64) func() (*pb.Event, error) {
			stream, err := cluster.Dial(followerOf(t, cluster, c)).Acl.Watch(t.Context(), &pb.WatchRequest{After: after})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			t.Cleanup(cancel)
			return func() (*pb.Event, error) {
				for err == nil && ctx.Err() == nil {
					var page *pb.WatchResponse
					if page, err = stream.Recv(); len(page.GetEvents()) > 0 {
						return page.Events[0], nil
					}
				}
				return nil, err
			}
		}
		running := watch(lost)
		wait(t, time.Second)
		restored, err := restore(t.Context(), c, leaderOf(t, c), backup)
		if err != nil {
			t.Fatal(err)
		}
		wait(t, 5*time.Second) // until all nodes have the restored state
		cluster.Make("/data/new")

		var after uint64
		for name, next := range map[string]func() (*pb.Event, error){"a running watch": running, "a cursor from before": watch(lost)} {
			event, err := next()
			f, ok := errors.AsType[*fault.Fault](err)
			if !ok || f.Kind != fault.Conflict || f.Details["restored"] == "" {
				t.Fatalf("%s: got %v, %v, want a conflict that names the restore", name, event, err)
			}
			after, _ = strconv.ParseUint(f.Details["after"], 10, 64)
		}
		if event, err := watch(after)(); event.GetPath() != "/data/new" {
			t.Errorf("after %d (restored at %d): got %v, %v, want /data/new", after, restored.Index, event, err)
		}
		if event, err := watch(0)(); event == nil {
			t.Errorf("from the beginning: got %v, want events", err)
		}
	})
}

// TestWorkersNoticeARestore: a worker stops a run that the restored state does not know, and goes on working.
func TestWorkersNoticeARestore(t *testing.T) {
	t.Parallel()
	for name, workerIsInBackup := range map[string]bool{"a known worker": true, "an unknown worker": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const queue, lease = "/queue/free", time.Minute
				ok, ctx := succeeds(t), t.Context()
				cluster := servertest.Start(t, servertest.Options{Nodes: 1})
				c := cluster.Operator()
				ok(c.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}))
				backup := save(t, c, "node1")

				working, stopWorker := context.WithCancel(ctx)
				started, stopped := make(chan struct{}, 2), make(chan error, 2)
				var worker sync.WaitGroup
				defer worker.Wait()
				defer stopWorker()
				worker.Go(func() {
					_ = work.Run(working, cluster.Dial(), work.Worker{Queues: []string{queue}, Lease: lease}, func(ctx context.Context, _ *work.Task) error {
						started <- struct{}{}
						<-ctx.Done()
						stopped <- context.Cause(ctx)
						return ctx.Err()
					})
				})
				startJob := func() {
					t.Helper()
					ok(c.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"sleep"}}}}))
					select {
					case <-started:
					case <-time.After(lease):
						t.Fatal("the job did not start")
					}
				}
				wait(t, time.Second)
				if workerIsInBackup {
					backup = save(t, c, "node1")
				}
				startJob()
				wait(t, time.Second)
				ok(restore(ctx, c, "node1", backup))
				select {
				case cause := <-stopped:
					if !errors.Is(cause, work.ErrLost) {
						t.Errorf("the run stopped because %v, want %v", cause, work.ErrLost)
					}
				case <-time.After(lease):
					t.Fatal("a run that the cluster does not know is still running after a lease")
				}
				startJob()
			})
		})
	}
}
