//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// TestJobsOutliveLeaders has workers run jobs while leaders stop. No run is lost, and none is
// done twice.
func TestJobsOutliveLeaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const queue, jobs = "/queue/free", 40
		cluster := servertest.Start(t, servertest.Options{Configure: servertest.ShortLog})
		operator := cluster.Operator()
		ctx := t.Context()
		if _, err := operator.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}); err != nil {
			t.Fatal(err)
		}
		req := &pb.SubmitJobsRequest{}
		for range jobs {
			req.Jobs = append(req.Jobs, &pb.JobSpec{Queue: queue, Payload: []byte("work")})
		}

		var mu sync.Mutex
		runs := make(map[string]int)
		working, end := context.WithCancel(ctx)
		var workers sync.WaitGroup
		for range 2 {
			workers.Go(func() {
				err := work.Run(working, cluster.Dial(), work.Worker{Queues: []string{queue}, Size: &pb.JobSize{CoreThousandths: 4000}},
					func(ctx context.Context, task *work.Task) error {
						select {
						case <-time.After(20 * time.Second):
						case <-ctx.Done():
							return context.Cause(ctx)
						}
						mu.Lock()
						defer mu.Unlock()
						runs[task.Id]++
						return nil
					})
				if err != nil {
					t.Errorf("a worker ends: %v", err)
				}
			})
		}
		if _, err := operator.Job.Submit(ctx, req); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			wait(t, 15*time.Second)
			leader := leaderOf(t, operator)
			cluster.StopNode(leader)
			wait(t, 10*time.Second)
			cluster.StartNode(leader)
		}
		ended := &pb.JobsResponse{}
		for begin := time.Now(); len(ended.Jobs) < jobs && time.Since(begin) < 3*time.Minute; wait(t, 5*time.Second) {
			var err error
			if ended, err = operator.Job.List(client.WithRead(ctx, client.Latest), &pb.JobsRequest{Queue: queue, State: "ended"}); err != nil {
				t.Fatal(err)
			}
		}
		wait(t, 25*time.Second) // a second run of a job would end, too
		end()
		workers.Wait()
		if len(ended.Jobs) != jobs {
			t.Fatalf("%d of %d jobs have ended", len(ended.Jobs), jobs)
		}
		for _, j := range ended.Jobs {
			if j.Outcome != "succeeded" || runs[j.Id] != 1 || j.Losses > 0 {
				t.Errorf("job %s %s after %d runs and %d losses", j.Id, j.Outcome, runs[j.Id], j.Losses)
			}
		}
	})
}

// TestACancelledJobStopsSoon: the worker hears of it at once, wherever it is connected.
func TestACancelledJobStopsSoon(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const queue = "/queue/free"
		cluster := servertest.Start(t, servertest.Options{})
		operator, ctx := cluster.Operator(), t.Context()
		if _, err := operator.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}); err != nil {
			t.Fatal(err)
		}
		working, end := context.WithCancel(ctx)
		started, stopped := make(chan time.Time, 1), make(chan time.Time, 1)
		var worker sync.WaitGroup
		worker.Go(func() {
			_ = work.Run(working, cluster.Dial(followerOf(t, cluster, operator)), work.Worker{Queues: []string{queue}}, func(ctx context.Context, _ *work.Task) error {
				started <- time.Now()
				<-ctx.Done()
				if cause := context.Cause(ctx); !errors.Is(cause, work.ErrCancelled) {
					t.Errorf("the run ends because %v", cause)
				}
				stopped <- time.Now()
				return fmt.Errorf("stopped")
			})
		})
		wait(t, time.Second)
		begin := time.Now()
		res, err := operator.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"sleep"}}}})
		if err != nil {
			t.Fatal(err)
		}
		if took := (<-started).Sub(begin); took > time.Second {
			t.Errorf("a job starts after %s", took)
		}
		begin = time.Now()
		if _, err := operator.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{res.Jobs[0].Id}}); err != nil {
			t.Fatal(err)
		}
		if took := (<-stopped).Sub(begin); took > time.Second {
			t.Errorf("a job stops %s after it was cancelled", took)
		}
		wait(t, time.Second)
		j, err := operator.Job.Show(ctx, &pb.ShowJobRequest{Id: res.Jobs[0].Id})
		if err != nil || j.Outcome != "cancelled" {
			t.Errorf("the job is %v, %v", j, err)
		}
		end()
		worker.Wait()
	})
}

// TestAWorkerWithoutACluster ends when it is told to, although nobody hears how its job ended.
func TestAWorkerWithoutACluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const queue = "/queue/free"
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		operator, ctx := cluster.Operator(), t.Context()
		if _, err := operator.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}); err != nil {
			t.Fatal(err)
		}
		if _, err := operator.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"sleep"}}}}); err != nil {
			t.Fatal(err)
		}
		working, end := context.WithCancel(ctx)
		started := make(chan struct{})
		var worker sync.WaitGroup
		worker.Go(func() {
			_ = work.Run(working, cluster.Dial(), work.Worker{Queues: []string{queue}}, func(ctx context.Context, _ *work.Task) error {
				close(started)
				<-ctx.Done()
				return context.Cause(ctx)
			})
		})
		<-started
		for _, node := range cluster.IDs() {
			cluster.StopNode(node)
		}
		begin := time.Now()
		end()
		worker.Wait()
		if took := time.Since(begin); took > 2*time.Minute {
			t.Errorf("the worker ends after %s", took)
		}
	})
}

// TestAWorkerAtANodeThatLags gets a job when its node learns of it, and none that another worker
// has. It runs in real time, as virtual time stands still while a goroutine waits for a lock.
func TestAWorkerAtANodeThatLags(t *testing.T) {
	t.Parallel()
	const queue = "/queue/free"
	cluster := servertest.Start(t, servertest.Options{})
	operator, ctx := cluster.Operator(), t.Context()
	if _, err := operator.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}); err != nil {
		t.Fatal(err)
	}
	submit := func() (id string) {
		t.Helper()
		res, err := operator.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"true"}}}})
		if err != nil {
			t.Fatal(err)
		}
		return res.Jobs[0].Id
	}
	working, end := context.WithCancel(ctx)
	var workers sync.WaitGroup
	// worker starts one with one core, which says what it runs and ends that when it is told to.
	worker := func(node string) (runs chan string, goOn chan struct{}) {
		runs, goOn = make(chan string, 10), make(chan struct{})
		config := cluster.Config(node)
		dial := config.Dialer
		config.Dialer = func(ctx context.Context, address string) (net.Conn, error) {
			if address != servertest.Address(node) {
				return nil, errors.New("the worker reaches one node only")
			}
			return dial(ctx, address)
		}
		c := cluster.DialConfig(config)
		workers.Go(func() {
			err := work.Run(working, c, work.Worker{Queues: []string{queue}, Size: &pb.JobSize{CoreThousandths: 1000}},
				func(_ context.Context, task *work.Task) error {
					runs <- task.Id
					select {
					case <-goOn:
					case <-ctx.Done():
					}
					return nil
				})
			if err != nil {
				t.Errorf("the worker at %s ends: %v", node, err)
			}
		})
		return runs, goOn
	}
	wantRun := func(runs chan string, id string) {
		t.Helper()
		select {
		case got := <-runs:
			if got != id {
				t.Errorf("job %s runs, want %s", got, id)
			}
		case <-time.After(time.Minute):
			t.Fatalf("job %s does not run", id)
		}
	}
	leader, follower := leaderOf(t, operator), followerOf(t, cluster, operator)
	late, lateGoesOn := worker(follower)
	wantRun(late, submit())
	// The other has room for one job, and keeps it until the end.
	early, earlyGoesOn := worker(leader)
	var first, second string
	inside(cluster.Node(follower)).WhileBehind(func() {
		close(lateGoesOn) // it has room again
		first = submit()
		wantRun(early, first)
		second = submit()
		there := cluster.Dial(follower)
		_, err := there.Job.Show(client.WithRead(ctx, client.Any), &pb.ShowJobRequest{Id: second})
		if !errors.Is(err, fault.NotFound) || there.Index() == 0 || there.Index() >= operator.Index() {
			t.Errorf("the node that lags says of a new job %v, at index %d; the job is of %d", err, there.Index(), operator.Index())
		}
	})
	wantRun(late, second)
	close(earlyGoesOn)
	end()
	workers.Wait()
	for _, id := range []string{first, second} {
		j, err := operator.Job.Show(client.WithRead(ctx, client.Latest), &pb.ShowJobRequest{Id: id})
		if err != nil || j.Outcome != "succeeded" || j.Losses > 0 {
			t.Errorf("job %s is %v, %v", id, j, err)
		}
	}
	if len(late) > 0 {
		t.Errorf("job %s runs twice", <-late)
	}
}

// TestRunsThatCostTooMuchAreCounted, once each.
func TestRunsThatCostTooMuchAreCounted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const queue = "/queue/free"
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: withHTTP})
		operator, ctx := cluster.Operator(), t.Context()
		if _, err := operator.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}); err != nil {
			t.Fatal(err)
		}
		_, err := operator.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Payload: []byte("one")}, {Queue: queue, Payload: []byte("two")}}})
		if err != nil {
			t.Fatal(err)
		}
		worker, err := operator.Job.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: &pb.JobSize{CoreThousandths: 2000}})
		if err != nil {
			t.Fatal(err)
		}
		taken, err := operator.Job.Take(ctx, &pb.TakeJobsRequest{Worker: worker.Worker, Free: &pb.JobSize{CoreThousandths: 2000}, Max: 2})
		if err != nil || len(taken.Jobs) != 2 {
			t.Fatalf("the worker takes %v, %v", taken, err)
		}
		wait(t, time.Minute)
		for i, milliseconds := range []uint64{50_000, 3_600_000, 3_600_000} { // the last is the second, sent again
			run := taken.Jobs[min(i, 1)]
			if _, err := operator.Job.Complete(ctx, &pb.CompleteJobRequest{Id: run.Id, Token: run.Token, Milliseconds: milliseconds}); err != nil {
				t.Fatal(err)
			}
		}
		if got := metric(t, cluster, cluster.IDs()[0], "acquired_job_runs_capped_total"); got != 1 {
			t.Errorf("the metric counts %v runs, want the one that says an hour after a minute", got)
		}
	})
}

// TestBeatsDoNotFillTheLog: a worker keeps its run, and the log gets none of the other tokens that it sends.
func TestBeatsDoNotFillTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const queue = "/queue/free"
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: withHTTP})
		operator, ctx, size := cluster.Operator(), t.Context(), &pb.JobSize{CoreThousandths: 1000}
		if _, err := operator.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}); err != nil {
			t.Fatal(err)
		}
		if _, err := operator.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Payload: []byte("one")}}}); err != nil {
			t.Fatal(err)
		}
		joined, err := operator.Job.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: size, LeaseSeconds: 15})
		if err != nil {
			t.Fatal(err)
		}
		taken, err := operator.Job.Take(ctx, &pb.TakeJobsRequest{Worker: joined.Worker, Free: size, Max: 1})
		if err != nil || len(taken.Jobs) != 1 {
			t.Fatalf("the worker takes %v, %v", taken, err)
		}
		held, beat := taken.Jobs[0].Token, &pb.BeatRequest{Worker: joined.Worker}
		for i := range uint64(1000) {
			beat.Tokens = append(beat.Tokens, held, held+1+i)
		}
		logged := func() float64 { return metric(t, cluster, cluster.IDs()[0], "acquired_entry_bytes_sum") }
		before := logged()
		for range 5 {
			wait(t, 5*time.Second)
			if res, err := operator.Job.Beat(ctx, beat); err != nil || len(res.Lost) != 1000 {
				t.Fatalf("the worker has lost %d tokens, want the 1000 that it never held: %v", len(res.GetLost()), err)
			}
		}
		if grown := logged() - before; grown == 0 || grown > 4000 {
			t.Errorf("the renewals of one run added %v bytes to the log, want 1 to 4000", grown)
		}
	})
}

// TestWaitingWorkersStay: a worker that waits keeps its lease without a word, at any node, until
// its connection ends. Then it has a lease left.
func TestWaitingWorkersStay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const queue = "/queue/free"
		cluster := servertest.Start(t, servertest.Options{})
		operator, ctx := cluster.Operator(), t.Context()
		if _, err := operator.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}); err != nil {
			t.Fatal(err)
		}
		there := func() (numbers []uint64) {
			t.Helper()
			res, err := operator.Job.Workers(client.WithRead(ctx, client.Latest), &pb.WorkersRequest{Queue: queue})
			if err != nil {
				t.Fatal(err)
			}
			for _, w := range res.Workers {
				numbers = append(numbers, w.Worker)
			}
			return numbers
		}
		waiting, end := context.WithTimeout(ctx, 4*time.Minute)
		var workers sync.WaitGroup
		for _, node := range cluster.IDs() {
			c := cluster.Dial(node)
			joined, err := c.Job.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{queue}, LeaseSeconds: 15})
			if err != nil {
				t.Fatal(err)
			}
			workers.Go(func() {
				_, err := c.Job.Wait(waiting, &pb.WaitForJobsRequest{Worker: joined.Worker, Seconds: 240})
				if waiting.Err() == nil {
					t.Errorf("a worker at %s waits no more: %v", node, err)
				}
			})
		}
		before := there()
		wait(t, 50*time.Second)
		if got := there(); len(got) != len(cluster.IDs()) || !slices.Equal(got, before) {
			t.Errorf("the workers are %v after three leases, and were %v", got, before)
		}
		end()
		workers.Wait()
		wait(t, 5*time.Second)
		if got := there(); !slices.Equal(got, before) {
			t.Errorf("the workers are %v a third of a lease after they waited, and were %v", got, before)
		}
		wait(t, 15*time.Second)
		if got := there(); len(got) > 0 {
			t.Errorf("workers that are silent for a lease are still there: %v", got)
		}
	})
}
