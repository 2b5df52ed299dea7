package forward

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
	"acquired/server/shared/frontend/jobspec"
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

// serve runs a worker until stop is called.
func (s site) serve(w work.Worker, do func(life, task context.Context, t *work.Task) error) (stop func()) {
	life, end := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	w.Log = slog.New(slog.DiscardHandler)
	running.Go(func() {
		_ = work.Run(life, s.Client, w, func(task context.Context, t *work.Task) error { return do(life, task, t) })
	})
	stop = func() {
		end()
		running.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

func (s site) forward(f *Forwarder) (stop func()) {
	f.Local, f.Partner, f.Payer = s.Client, s.Client, guest
	partner, err := f.Identify(s.t.Context())
	s.must(partner, err)
	return s.serve(work.Worker{Queues: []string{here}, Size: &pb.JobSize{CoreThousandths: 100_000}, Forwards: true, Partner: partner}, f.Run)
}

const guest = "/account/guest"

// pricedTest has a free local queue. At the partner, a core-second costs a cent and our account has 10.00.
// A job there takes 10 seconds, and runs counts them.
func pricedTest(t *testing.T, test func(s site, runs *atomic.Int64)) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := site{t, servertest.Start(t, servertest.Options{Nodes: 1}).Dial()}, t.Context()
		s.must(s.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "USD", Scale: 2}))
		s.must(s.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/shop", Asset: "USD", Overdraft: "10.00"}))
		s.must(s.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: guest, Asset: "USD"}))
		s.must(s.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: "a", Debit: "/account/shop", Credit: guest, Amount: "10.00"}}}))
		s.must(s.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/cluster"}))
		s.must(s.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
			Resource: "/resource/cluster", Name: "basic", WithoutPrice: "fail", Revenue: []string{"/account/shop"},
			Metrics: []*pb.UsageMetric{{Name: "core", Function: "sum", Per: 1_000_000, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.01"}}}},
		}}))
		s.must(s.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: here}))
		s.must(s.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: there, Resource: "/resource/cluster", Plan: "basic"}))
		var runs atomic.Int64
		s.serve(work.Worker{Queues: []string{there}, Size: &pb.JobSize{CoreThousandths: 100_000}}, func(_, task context.Context, _ *work.Task) error {
			runs.Add(1)
			sleep(task, 10*time.Second)
			return task.Err()
		})
		test(s, &runs)
	})
}

func TestASlurmScriptKeepsItsNameAndArrayAtThePartner(t *testing.T) {
	pricedTest(t, func(s site, _ *atomic.Int64) {
		s.forward(&Forwarder{Queue: there})
		s.after(time.Second, s.submit(&pb.JobSpec{Name: "fit", Array: "2-6:2%1", Script: []byte("#SBATCH -c 1"), TimeLimitSeconds: 60}))
		forwarded, err := s.Job.List(s.t.Context(), &pb.JobsRequest{Queue: there})
		s.must(forwarded, err)
		want := jobspec.Submission{Name: "fit", Array: jobspec.ArrayExtent{Count: 3, Min: 2, Max: 6, Step: 2}}
		if got := jobspec.SubmissionOf(s.after(0, forwarded.Jobs[0].Id).Spec); got != want {
			s.t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestJobsWaitForOurOwnReservations(t *testing.T) {
	pricedTest(t, func(s site, runs *atomic.Int64) {
		s.forward(&Forwarder{Queue: there})
		sweep := s.submit(&pb.JobSpec{Array: "1-6", TimeLimitSeconds: 400}) // two fit at once
		s.after(time.Second, sweep)
		dear := s.submit(&pb.JobSpec{TimeLimitSeconds: 1100})
		late := s.submit(&pb.JobSpec{TimeLimitSeconds: 1000, StartByUnixNanos: time.Now().Add(3 * time.Second).UnixNano()})
		cancelled := s.submit(&pb.JobSpec{TimeLimitSeconds: 1000})
		s.must(s.Job.Cancel(s.t.Context(), &pb.CancelJobsRequest{Ids: []string{s.after(time.Second, cancelled).Id}}))
		if j := s.after(3*time.Second, cancelled); j.Outcome != "cancelled" {
			s.t.Errorf("a job that was cancelled while it waited is %v", j)
		}
		if j := s.after(0, late); j.Reason != "refused" || !strings.Contains(j.Tail, "--start-by") {
			s.t.Errorf("a job that waited past its deadline is %v", j)
		}
		if j := s.after(0, dear); j.Reason != "refused" || !strings.Contains(j.Tail, "11.00 is needed") {
			s.t.Errorf("a job that can never be paid is %v", j)
		}
		if j := s.after(90*time.Second, sweep); j.Outcome != "succeeded" || runs.Load() != 6 {
			s.t.Errorf("after %d runs, the sweep is %v", runs.Load(), j)
		}
		report, err := Reconcile(s.t.Context(), s.Client, s.Client, here, 0)
		if err != nil || len(report.Losses) != 6 || report.Loss["USD"] != report.PartnerCost["USD"] || len(report.Differences) > 0 {
			s.t.Errorf("got the report %+v, %v; want a loss on each task", report, err)
		}
	})
}

func TestPriceLimitAndRestarts(t *testing.T) {
	pricedTest(t, func(s site, runs *atomic.Int64) {
		stop := s.forward(&Forwarder{Queue: there, MaxPrice: "36.00"})
		kept, orphan := s.submit(&pb.JobSpec{TimeLimitSeconds: 60}), s.submit(&pb.JobSpec{TimeLimitSeconds: 60})
		s.after(time.Second, kept)
		stop()
		s.must(s.Job.Cancel(s.t.Context(), &pb.CancelJobsRequest{Ids: []string{orphan}}))

		// Neither another queue nor a lower limit hides a job that is at the partner already.
		s.must(s.Job.CreateQueue(s.t.Context(), &pb.CreateQueueRequest{Path: "/queue/other", Resource: "/resource/cluster", Plan: "basic"}))
		f := &Forwarder{Queue: "/queue/other", MaxPrice: "35.99"}
		stop = s.forward(f)
		briefly, end := context.WithTimeout(s.t.Context(), time.Second)
		defer end()
		f.CancelOrphans(briefly, here, slog.New(slog.DiscardHandler))
		if j := s.after(time.Second, s.submit(&pb.JobSpec{TimeLimitSeconds: 1})); j.Reason != "refused" || !strings.Contains(j.Tail, "asks 36.0000 USD") {
			s.t.Errorf("a job above the price limit is %v", j)
		}
		if j := s.after(20*time.Second, kept); j.Outcome != "succeeded" || runs.Load() != 2 {
			s.t.Errorf("after %d runs, the job is %v", runs.Load(), j)
		}
		stopped, err := s.Job.List(s.t.Context(), &pb.JobsRequest{Queue: there, Outcome: "cancelled"})
		if err != nil || len(stopped.Jobs) != 1 {
			s.t.Errorf("cancelled at the partner: %v, %v; want the orphan", stopped, err)
		}

		stop()
		s.forward(&Forwarder{Queue: there})
		s.must(s.Job.Retry(s.t.Context(), &pb.RetryJobsRequest{Ids: []string{orphan}}))
		if j := s.after(30*time.Second, orphan); j.Outcome != "succeeded" || runs.Load() != 3 {
			s.t.Errorf("after %d runs, the retried job is %v", runs.Load(), j)
		}
	})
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
		if j := s.after(20*time.Second, array+":7"); j.Outcome != "succeeded" || j.Output != "ACQUIRED_TASK=7 ACQUIRED_ARRAY="+array+" ACQUIRED_ARRAY_NUMBER=1 " {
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
