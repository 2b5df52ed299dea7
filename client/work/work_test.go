package work_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"acquired/client"
	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
	"acquired/server/shared/frontend/advice"
)

const queue = "/queue/free"

// site is one node with a queue, in virtual time.
type site struct {
	*servertest.Cluster
	t *testing.T
	// local reaches the node while the network is cut.
	local *client.Client
}

func inSite(t *testing.T, test func(*testing.T, *site)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &site{Cluster: servertest.Start(t, servertest.Options{Nodes: 1}), t: t}
		config := s.Config()
		config.Dialer = s.Local("node1")
		s.local = s.DialConfig(config)
		if _, err := s.local.Job.CreateQueue(t.Context(), &pb.CreateQueueRequest{Path: queue}); err != nil {
			t.Fatal(err)
		}
		test(t, s)
	})
}

// work starts a worker with two cores. It runs until stop is called.
func (s *site) work(c *client.Client, w work.Worker, do func(context.Context, *work.Task) error) (stop func()) {
	w.Queues, w.Size, w.Lease = []string{queue}, &pb.JobSize{CoreThousandths: 2000}, 15*time.Second
	w.Log = slog.New(slog.NewTextHandler(s.t.Output(), nil))
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := work.Run(ctx, c, w, do); err != nil {
			s.t.Errorf("the worker exits: %v", err)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (s *site) submit(spec *pb.JobSpec) string {
	s.t.Helper()
	spec.Queue, spec.Command = queue, []string{"job"}
	res, err := s.local.Job.Submit(s.t.Context(), &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
	if err != nil {
		s.t.Fatal(err)
	}
	return res.Jobs[0].Id
}

// await returns a job once it is in a state.
func (s *site) await(id, state string) *pb.JobDescription {
	s.t.Helper()
	for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(time.Second) {
		j, err := s.local.Job.Show(s.t.Context(), &pb.ShowJobRequest{Id: id})
		if err == nil && j.State == state {
			return j
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("job %s is %v, %v; want it %s", id, j, err, state)
		}
	}
}

func TestARunSurvivesANetworkCut(t *testing.T) {
	inSite(t, func(t *testing.T, s *site) {
		var runs atomic.Int32
		finish := make(chan struct{})
		defer s.work(s.Dial(), work.Worker{}, func(ctx context.Context, _ *work.Task) error {
			runs.Add(1)
			select {
			case <-finish:
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		})()
		id := s.submit(&pb.JobSpec{})
		s.await(id, "running")
		time.Sleep(time.Second)
		s.Cut("node1")
		s.await(id, "ready")
		s.Heal("node1")
		s.await(id, "running")
		time.Sleep(time.Minute) // several leases
		close(finish)
		if j := s.await(id, "ended"); j.Outcome != "succeeded" || j.Losses != 0 || runs.Load() != 1 {
			t.Errorf("after %d runs the job is %v; want one run, and no loss", runs.Load(), j)
		}
	})
}

func TestARunThatWasTakenOverStops(t *testing.T) {
	inSite(t, func(t *testing.T, s *site) {
		started, stopped := make(chan struct{}, 2), make(chan error, 2)
		do := func(ctx context.Context, _ *work.Task) error {
			started <- struct{}{}
			<-ctx.Done()
			stopped <- context.Cause(ctx)
			return ctx.Err()
		}
		defer s.work(s.Dial(), work.Worker{}, do)()
		s.submit(&pb.JobSpec{})
		<-started
		s.Cut("node1")
		defer s.work(s.local, work.Worker{}, do)()
		<-started
		s.Heal("node1")
		if cause := <-stopped; !errors.Is(cause, work.ErrLost) {
			t.Errorf("the first run stops because %v", cause)
		}
	})
}

func TestAFaultyWorkerIsOutOfServiceUntilHealthy(t *testing.T) {
	inSite(t, func(t *testing.T, s *site) {
		var broken atomic.Bool
		noDisk := errors.New("no disk")
		healthy := func() error {
			if broken.Load() {
				return noDisk
			}
			return nil
		}
		defer s.work(s.Dial(), work.Worker{Healthy: healthy}, func(_ context.Context, task *work.Task) error {
			if task.Run > 1 {
				return nil
			}
			broken.Store(true)
			return &work.WorkerError{Err: noDisk}
		})()
		id := s.submit(&pb.JobSpec{Tries: 1, FailWhenLost: true})
		time.Sleep(2 * time.Minute)
		list, err := s.local.Job.Workers(t.Context(), &pb.WorkersRequest{Queue: queue})
		if err != nil || len(list.Workers) != 1 || list.Workers[0].Fault != "no disk" {
			t.Errorf("the workers are %v, %v; want one with its fault", list, err)
		}
		s.await(id, "ready")
		broken.Store(false)
		if j := s.await(id, "ended"); j.Outcome != "succeeded" {
			t.Errorf("the job is %v", j)
		}
	})
}

func TestEveryRunCanBeCompleted(t *testing.T) {
	inSite(t, func(t *testing.T, s *site) {
		long := strings.Repeat("é", 3000)
		defer s.work(s.Dial(), work.Worker{}, func(ctx context.Context, task *work.Task) error {
			switch string(task.Payload) {
			case "output":
				task.Output, task.Tail = long+"\xff end", long+" end"
			case "error":
				return errors.New("x" + long)
			case "result":
				task.Result = []byte(long)
			case "time":
				<-ctx.Done()
				return ctx.Err()
			}
			return nil
		})()
		for payload, want := range map[string]struct{ reason, tail string }{
			"output": {"", "é end"}, "error": {"exit", "[...]"}, "result": {"exit", "the limit is 4096"}, "time": {"timeout", "deadline exceeded"},
		} {
			j := s.await(s.submit(&pb.JobSpec{Payload: []byte(payload), Tries: 1, TimeLimitSeconds: 5}), "ended")
			if j.Reason != want.reason || !strings.HasSuffix(j.Tail, want.tail) {
				t.Errorf("%s: the job is %v; want %+v", payload, j, want)
			}
			if payload == "output" && (!strings.HasPrefix(j.Output, "[...]") || !strings.HasSuffix(j.Output, " end") || !utf8.ValidString(j.Output)) {
				t.Errorf("the output is %q, want its marked end", j.Output)
			}
		}
	})
}

func TestShortJobsDoNotDelayACancellation(t *testing.T) {
	inSite(t, func(t *testing.T, s *site) {
		small := &pb.JobSize{CoreThousandths: 250}
		long := s.submit(&pb.JobSpec{Size: small})
		array := s.submit(&pb.JobSpec{Size: small, Array: "1-200"})
		stopped := make(chan time.Time, 1)
		defer s.work(s.Dial(), work.Worker{}, func(ctx context.Context, task *work.Task) error {
			if task.Id == long {
				<-ctx.Done()
				stopped <- time.Now()
			}
			time.Sleep(100 * time.Millisecond)
			return nil
		})()
		s.await(long, "running")
		if _, err := s.local.Job.Cancel(t.Context(), &pb.CancelJobsRequest{Ids: []string{long}}); err != nil {
			t.Fatal(err)
		}
		cancelled := time.Now()
		if took := (<-stopped).Sub(cancelled); took > time.Second {
			t.Errorf("the job was stopped after %s", took)
		}
		if j := s.await(array, "ended"); j.Tasks.Succeeded != 200 {
			t.Errorf("the tasks are %v", j.Tasks)
		}
	})
}

func TestAnOversizedReportIsCut(t *testing.T) {
	inSite(t, func(t *testing.T, s *site) {
		defer s.work(s.Dial(), work.Worker{}, func(_ context.Context, task *work.Task) error {
			task.Report = &pb.RunReport{PeakMemoryBytes: 5, Losses: slices.Repeat([]string{strings.Repeat("é", 600)}, 20), DivertedTo: "\xff"}
			return nil
		})()
		j := s.await(s.submit(&pb.JobSpec{}), "ended")
		losses := advice.JobLosses(j)
		if j.Outcome != "succeeded" || j.Report.GetPeakMemoryBytes() != 5 || len(losses) != 16 || losses[15] != "[...]" {
			t.Errorf("got %v, want a success with 15 notes and a mark", j)
		}
	})
}
