package scaler

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

func TestStuckJobDoesNotDelayOthers(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	synctest.Test(t, func(t *testing.T) {
		const queue = "/queue/q"
		ctx, c := t.Context(), servertest.Start(t, servertest.Options{Nodes: 1}).Dial()
		must := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must(c.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}))
		submit := func(cores uint64) string {
			t.Helper()
			res, err := c.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"job"}, Size: &pb.JobSize{CoreThousandths: 1000 * cores}}}})
			must(res, err)
			return res.Jobs[0].Id
		}
		s := &scaler{client: c, machines: make(map[string]*machine), exits: make(chan exit), Config: Config{
			Queue: queue, Start: "true", Stop: "true", Output: os.Stderr, Name: "m", State: filepath.Join(t.TempDir(), "state"),
			Max: 4, JobsPerMachine: 1, Idle: time.Minute, Boot: time.Hour, Interval: time.Minute, Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
		}}
		// rounds lets minutes pass for the scaler. Each machine has a worker of one core, which takes no job.
		now, workers := time.Now(), make(map[string]uint64)
		rounds := func(n int) (started int) {
			t.Helper()
			for range n {
				now = now.Add(time.Minute)
				must(nil, s.round(ctx, now))
				for name, m := range s.machines {
					switch {
					case m.phase == stopping:
						must(c.Job.Leave(ctx, &pb.LeaveWorkersRequest{Worker: workers[name]}))
						delete(workers, name)
					case m.phase == up && workers[name] == 0:
						joined, err := c.Job.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{queue}, Host: name, Size: &pb.JobSize{CoreThousandths: 1000}})
						must(joined, err)
						workers[name] = joined.Worker
						started++
					default:
						continue
					}
					s.exited(ctx, <-s.exits, now)
				}
			}
			return started
		}
		large := submit(8)
		if got := rounds(50); got != 5 || len(s.machines) > 0 {
			t.Fatalf("%d machines started for a job that is too large, and %d are left; want 5 with growing pauses", got, len(s.machines))
		}
		must(c.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{large}}))
		submit(4)
		if got := rounds(1); got != 1 {
			t.Errorf("%d machines started for a job that replaced the stuck one, want 1 at once", got)
		}
		rounds(3)
		submit(1)
		submit(1)
		if got := rounds(1); got != 2 {
			t.Errorf("%d machines started for two jobs beside a stuck one, want 2 at once", got)
		}
	})
}
