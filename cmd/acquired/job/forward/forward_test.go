package forward

import (
	"context"
	"errors"
	"log/slog"
	"strings"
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

// In these tests, one cluster is its own partner: it forwards from one queue to another.
const here, there = "/queue/here", "/queue/there"

type site struct {
	t *testing.T
	*client.Client
}

func (s site) must(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s site) submit(spec *pb.JobSpec) string {
	s.t.Helper()
	spec.Queue, spec.Command = here, []string{"job"}
	res, err := s.Job.Submit(s.t.Context(), &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
	s.must(res, err)
	return res.Jobs[0].Id
}

// after lets virtual time pass, and returns a job.
func (s site) after(d time.Duration, id string) *pb.JobDescription {
	s.t.Helper()
	time.Sleep(d)
	j, err := s.Job.Show(s.t.Context(), &pb.ShowJobRequest{Id: id})
	s.must(j, err)
	return j
}

func TestForwarder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		s := site{t, cluster.Dial()}
		ctx, stop := context.WithCancel(t.Context())
		var workers sync.WaitGroup
		defer workers.Wait()
		defer stop()
		var log strings.Builder
		logger := slog.New(slog.NewTextHandler(&log, nil))
		start := func(queue string, cores uint64, do func(context.Context, *work.Task) error) {
			s.must(s.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}))
			w := work.Worker{Queues: []string{queue}, Size: &pb.JobSize{CoreThousandths: 1000 * cores}, Lease: 15 * time.Second, Forwards: queue == here, Log: logger}
			workers.Go(func() { _ = work.Run(ctx, s.Client, w, do) })
		}
		start(there, 1, func(_ context.Context, task *work.Task) error {
			time.Sleep(10 * time.Second)
			for _, v := range task.Environment {
				task.Output += v.Key + "=" + v.Value + " "
			}
			return nil
		})
		f := Forwarder{Local: s.Client, Partner: s.Client, Queue: there}
		start(here, 100, func(task context.Context, t *work.Task) error { return f.Run(ctx, task, t) })

		array := s.submit(&pb.JobSpec{Array: "7"})
		s.must(s.Job.Requeue(ctx, &pb.RequeueJobsRequest{Ids: []string{s.after(time.Second, array+":7").Id}}))
		if j := s.after(20*time.Second, array+":7"); j.Outcome != "succeeded" || j.Output != "ACQUIRED_TASK=7 ACQUIRED_ARRAY="+array+" " {
			t.Errorf("the requeued task is %v", j)
		}

		large := s.submit(&pb.JobSpec{Size: &pb.JobSize{CoreThousandths: 8000}, StartByUnixNanos: time.Now().Add(5 * time.Second).UnixNano()})
		if j := s.after(15*time.Second, large); j.Reason != "refused" || !strings.Contains(j.Tail, "--start-by") {
			t.Errorf("a job that the partner does not start in time is %v", j)
		}

		report, err := Reconcile(ctx, s.Client, s.Client, here, 0)
		if err != nil || report.Jobs != 2 || len(report.Differences) > 0 {
			t.Errorf("got the report %+v, %v", report, err)
		}
		cluster.Principal("/user/ada", "/role/ada")
		cluster.Clause("/", "View", "/role/ada")
		if _, err := Reconcile(ctx, cluster.As("/user/ada"), s.Client, here, 0); !errors.Is(err, fault.Denied) {
			t.Errorf("without Admin on the queue: got %v", err)
		}
		stop()
		if workers.Wait(); strings.Contains(log.String(), "out of service") {
			t.Errorf("the forwarder logged:\n%s", &log)
		}
	})
}
