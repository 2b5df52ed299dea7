package scaler

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

const queue = "/queue/q"

// fixture is a scaler for a real queue. Its clock moves only with round.
type fixture struct {
	*scaler
	t   *testing.T
	now time.Time
}

func newFixture(t *testing.T, c *client.Client, queue string, commands site) *fixture {
	f := &fixture{t: t, now: time.Now(), scaler: &scaler{client: c, site: commands, Config: Config{
		Queue: queue, Name: "m", State: filepath.Join(t.TempDir(), "state"), Max: 4, JobsPerMachine: 1,
		Idle: time.Minute, Boot: time.Hour, Interval: time.Minute, Log: slog.New(slog.DiscardHandler),
	}}}
	f.must(c.Job.CreateQueue(t.Context(), &pb.CreateQueueRequest{Path: queue}))
	f.restart()
	return f
}

func (f *fixture) must(_ any, err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// restart leaves the scaler nothing but its state file.
func (f *fixture) restart() {
	f.t.Helper()
	s, err := load(f.client, f.Config, f.site, f.now)
	f.must(s, err)
	f.scaler = s
}

func (f *fixture) submit(cores uint64, limit time.Duration) string {
	f.t.Helper()
	res, err := f.client.Job.Submit(f.t.Context(), &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{
		Queue: f.Queue, Command: []string{"job"}, Size: &pb.JobSize{CoreThousandths: 1000 * cores}, TimeLimitSeconds: uint64(limit / time.Second),
	}}})
	f.must(res, err)
	return res.Jobs[0].Id
}

var oneCore = &pb.JobSize{CoreThousandths: 1000}

func (f *fixture) join(host string, until int64) uint64 {
	f.t.Helper()
	res, err := f.client.Job.Join(f.t.Context(), &pb.JoinWorkersRequest{Queues: []string{f.Queue}, Host: host, Size: oneCore, UntilUnixNanos: until})
	f.must(res, err)
	return res.Worker
}

func (f *fixture) leave(worker uint64) {
	f.t.Helper()
	f.must(f.client.Job.Leave(f.t.Context(), &pb.LeaveWorkersRequest{Worker: worker}))
}

// quickSite has commands that succeed at once. A started machine has a worker of one core, which takes no job.
type quickSite struct {
	*fixture
	// lifetime, if set, is how long workers say that they last. With pending, none joins.
	lifetime time.Duration
	pending  bool
	// exists is the status of the exists command.
	exists  status
	workers map[string]uint64
	log     []string
}

func quickTest(t *testing.T, test func(*quickSite)) {
	synctest.Test(t, func(t *testing.T) {
		q := &quickSite{workers: make(map[string]uint64)}
		q.fixture = newFixture(t, servertest.Start(t, servertest.Options{Nodes: 1}).Dial(), queue, q)
		test(q)
	})
}

func (q *quickSite) launch(machine string, c command) error {
	switch {
	case c == existsCommand:
		return nil
	case c == stopCommand && q.workers[machine] != 0:
		q.leave(q.workers[machine])
		delete(q.workers, machine)
	case c == startCommand && q.lifetime != 0:
		q.workers[machine] = q.join(machine, q.now.Add(q.lifetime).UnixNano())
	case c == startCommand && !q.pending:
		q.workers[machine] = q.join(machine, 0)
	}
	q.log = append(q.log, string(c)+" "+machine)
	return nil
}

func (q *quickSite) status(_ string, c command) status {
	if c == existsCommand {
		return q.exists
	}
	return 0
}

func (*quickSite) signal(string, command, syscall.Signal) {}
func (*quickSite) forget(string)                          {}

// expect lets some minutes pass, and checks the start and stop commands in them.
func (q *quickSite) expect(minutes int, want ...string) {
	q.t.Helper()
	q.log = nil
	for range minutes {
		q.now = q.now.Add(time.Minute)
		q.must(nil, q.round(q.t.Context(), q.now))
	}
	if !slices.Equal(q.log, want) {
		q.t.Fatalf("got the commands %q, want %q", q.log, want)
	}
}

func TestStuckJobDoesNotDelayOthers(t *testing.T) {
	quickTest(t, func(q *quickSite) {
		large := q.submit(8, time.Hour)
		q.expect(50, slices.Repeat([]string{"start m-1", "stop m-1"}, 5)...) // with growing pauses
		q.must(q.client.Job.Cancel(q.t.Context(), &pb.CancelJobsRequest{Ids: []string{large}}))
		q.submit(4, time.Hour)
		q.expect(1, "start m-1")
		q.expect(3, "stop m-1")
		q.submit(1, time.Hour)
		q.submit(1, time.Hour)
		q.expect(1, "start m-1", "start m-2")
	})
}

func TestMachineThatEndsTooSoonIsReplaced(t *testing.T) {
	quickTest(t, func(q *quickSite) {
		q.lifetime, q.Idle, q.Max = 30*time.Minute, time.Hour, 2
		cancel := func(id string) { q.must(q.client.Job.Cancel(q.t.Context(), &pb.CancelJobsRequest{Ids: []string{id}})) }
		id := q.submit(1, 20*time.Minute)
		q.expect(15, "start m-1") // it had the time, so another machine would not take the job either
		cancel(id)
		id = q.submit(1, 40*time.Minute)
		q.expect(2) // no machine lasts that long
		cancel(id)
		id = q.submit(1, 25*time.Minute)
		q.expect(1, "start m-2")
		cancel(id)
		q.expect(7)
		q.submit(1, 25*time.Minute)
		q.expect(3, "stop m-1", "start m-1") // at --max, one must make room
	})
}

func TestMachineThatVanishesBeforeItJoins(t *testing.T) {
	quickTest(t, func(q *quickSite) {
		q.pending, q.Exists = true, "set"
		q.submit(1, time.Hour)
		q.expect(10, "start m-1")
		q.exists = 255 // the command itself failed
		q.expect(10)
		q.exists = 1
		q.expect(8, "stop m-1", "start m-1")
	})
}

func TestMachineWithAnUnfinishedRunGetsTimeToReboot(t *testing.T) {
	quickTest(t, func(q *quickSite) {
		ctx, id := q.t.Context(), q.submit(1, time.Hour)
		q.expect(1, "start m-1")
		q.must(q.client.Job.Take(ctx, &pb.TakeJobsRequest{Worker: q.workers["m-1"], Free: oneCore}))
		q.expect(1)
		// A cancelled run outlasts the lease of its worker, like one that is storing.
		q.must(q.client.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{id}}))
		time.Sleep(70 * time.Second)
		delete(q.workers, "m-1")
		q.expect(9)
		q.expect(1, "stop m-1")
	})
}

func TestStateFileOfAnEarlierRelease(t *testing.T) {
	quickTest(t, func(q *quickSite) {
		q.must(nil, os.WriteFile(q.State, []byte(`{"queue":"/queue/q","machines":["m-1","m-2"]}`), 0o600))
		q.workers["m-1"] = q.join("m-1", 0)
		q.restart()
		q.expect(59, "stop m-1")
		q.expect(1, "stop m-2")
	})
}

func TestBrokerKnowsOfTheScaler(t *testing.T) {
	quickTest(t, func(q *quickSite) {
		ctx := q.t.Context()
		q.must(q.client.Job.ChangeQueue(ctx, &pb.ChangeQueueRequest{Path: queue, Brokered: new(true)}))
		quote := &pb.QuoteJobsRequest{Jobs: []*pb.JobSpec{{MaxCost: "1"}}}
		q.expect(1)
		q.must(q.client.Job.Quote(ctx, quote))
		q.withdraw(ctx)
		if _, err := q.client.Job.Quote(ctx, quote); err == nil {
			q.t.Error("the queue is still offered after its scaler has exited")
		}
	})
}

func TestFirstRefusalNamesBothPermissions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const principal, role = "/workload/scaler", "/role/scaler"
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		f := newFixture(t, cluster.Dial(), queue, &quickSite{})
		cluster.Make(role)
		cluster.Principal(principal, role)
		f.client = cluster.As(principal)
		for _, next := range []string{"View", "Work", "Read", "Admin"} {
			err := f.checkPermissions(t.Context())
			if want := "Read and Admin on " + queue; err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("before it has %s: got %v, want %q", next, err, want)
			}
			cluster.Clause(queue, next, role)
		}
		f.must(nil, f.checkPermissions(t.Context()))
	})
}
