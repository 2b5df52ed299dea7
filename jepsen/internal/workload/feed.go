package workload

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"acquired/jepsen/internal/history"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	mirrorUser   = "/user/mirror"
	feedResource = "/resource/feed"
)

// A feedTenant has an account, a project and a queue. mirrorUser may read those of one tenant, and not of the other.
type feedTenant string

const (
	shownTenant  feedTenant = "feed-shown"
	hiddenTenant feedTenant = "feed-hidden"
)

func (t feedTenant) account() string { return "/account/" + string(t) }
func (t feedTenant) project() string { return "/project/" + string(t) }
func (t feedTenant) queue() string   { return "/queue/" + string(t) }

// feed keeps copies of the journal, the usage records and the jobs from the feed of changes. The operator's copies have
// the changes of all workloads. At the end, each copy must equal what its caller can list.
func feed() Workload {
	w := &feedWriter{end: time.Now().UTC().Truncate(time.Second)}
	all := newMirrors()
	return Workload{
		Name:       "feed",
		Model:      &feedModel{},
		Principals: []string{mirrorUser},
		Setup:      setupFeed,
		Write:      w.write,
		Read: func(ctx context.Context, p *Process) {
			_, _ = pb.NewLedgerClient(p).Balance(ctx, &pb.BalanceRequest{Path: shownTenant.account()})
		},
		Background: all.keep,
		Audit:      all.audit,
	}
}

func setupFeed(ctx context.Context, p *Process) error {
	if _, err := pb.NewClaimClient(p).PutResource(ctx, &pb.PutResourceRequest{Path: feedResource}); err != nil {
		return err
	}
	_, err := pb.NewUsageClient(p).PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: feedResource, Name: "basic", WithoutPrice: "free", Metrics: []*pb.UsageMetric{{Name: "calls", Function: "sum"}},
	}})
	if err != nil {
		return err
	}
	for _, t := range []feedTenant{shownTenant, hiddenTenant} {
		_, errQueue := pb.NewJobClient(p).CreateQueue(ctx, &pb.CreateQueueRequest{Path: t.queue()})
		if err := errors.Join(errQueue, openAccounts(ctx, p, "0", t.account()), createProject(ctx, p, t.project())); err != nil {
			return err
		}
	}
	if _, err := pb.NewProjectClient(p).AddMember(ctx, &pb.AddMemberRequest{Project: shownTenant.project(), Principal: mirrorUser}); err != nil {
		return err
	}
	for _, path := range []string{shownTenant.account(), shownTenant.queue()} {
		grant := &pb.GrantPermissionRequest{Path: path, Operations: []string{"Read"}, To: []string{mirrorUser}}
		if _, err := pb.NewPermissionClient(p).Grant(ctx, grant); err != nil {
			return err
		}
	}
	return nil
}

type feedWriter struct {
	// end is the end of the newest usage. Most records end earlier, and so are counted out of order.
	end           time.Time
	records, jobs pool[string]
}

func (w *feedWriter) write(ctx context.Context, p *Process) {
	tenant := oneOf(p, shownTenant, shownTenant, hiddenTenant)
	switch p.IntN(8) {
	case 0, 1:
		_, _ = pb.NewLedgerClient(p).Transfer(ctx, transfers(transfer(p, source, tenant.account(), 1+p.IntN(9))))
	case 2, 3:
		record := &pb.UsageRecord{
			Source: "meter", Id: p.Name(), Project: tenant.project(), Resource: feedResource, Plan: "basic", Instance: "one",
			EndUnixNanos: w.end.Add(-time.Duration(p.IntN(60)) * time.Second).UnixNano(),
			Measures:     []*pb.UsageMeasure{{Name: "calls", Quantity: "1"}},
		}
		if _, err := pb.NewUsageClient(p).Submit(ctx, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{record}}); err == nil {
			w.records.add(record.Id)
		}
	case 4:
		if id, ok := w.records.pick(p.Rand, 1); ok {
			_, _ = pb.NewUsageClient(p).Void(ctx, &pb.VoidUsageRequest{Resource: feedResource, Source: "meter", Ids: []string{id}, Reason: "a mistake"})
		}
	case 5, 6:
		res, _ := pb.NewJobClient(p).Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: tenant.queue(), Payload: []byte("x")}}})
		for _, job := range res.GetJobs() {
			w.jobs.add(job.Id)
		}
	default:
		if id, ok := w.jobs.pick(p.Rand, 1); ok {
			_, _ = pb.NewJobClient(p).Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{id}})
		}
	}
}

// mirrors are the copies of a run: two for each node.
type mirrors struct {
	// stopped ends the copying in the background, so that the audit can finish it.
	stopped context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	mu  sync.Mutex
	all []*mirror
}

func newMirrors() *mirrors {
	stopped, stop := context.WithCancel(context.Background())
	return &mirrors{stopped: stopped, stop: stop}
}

// keep follows the feed as the operator and as mirrorUser, one with pages and the other with streams.
func (ms *mirrors) keep(ctx context.Context, p *Process, node int) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ms.stopped, cancel)
	// The pages are small, so that many end within a log entry or between two kinds.
	pageSizes := map[string]uint32{operator: uint32(2 + p.IntN(6)), mirrorUser: 1}
	for i, caller := range []string{operator, mirrorUser} {
		m := &mirror{conns: p.load.conns[caller], caller: caller, node: node, streams: (node+i)%2 == 0, pageSize: pageSizes[caller]}
		ms.all = append(ms.all, m)
		ms.running.Go(func() { m.run(ctx) })
	}
}

func (ms *mirrors) audit(ctx context.Context, _ *Process) error {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.stop()
	ms.running.Wait()
	var changes, restarts int
	for i, m := range ms.all {
		if err := m.finish(ctx); err != nil {
			return fmt.Errorf("copy %d, of caller %q: %w", i+1, m.caller, err)
		}
		changes += m.changes
		restarts += m.restarts
	}
	fmt.Printf("feed: %d copies are exact after %d changes, and %d new starts for a restore or an upgrade\n", len(ms.all), changes, restarts)
	return nil
}

// feedModel checks only the balance. The copies check the rest.
type feedModel struct{ balance int }

func (m feedModel) Clone() history.Model { return &m }

func (m *feedModel) Step(op *history.Op) error {
	switch req := op.Request.(type) {
	case *pb.TransferRequest:
		if req.Transfers[0].Credit == shownTenant.account() {
			m.balance += number(req.Transfers[0].Amount)
		}
		return op.Expect()
	case *pb.SubmitUsageRequest, *pb.SubmitJobsRequest:
		return op.Expect()
	case *pb.VoidUsageRequest, *pb.CancelJobsRequest:
		if op.Refusal == fault.NotFound { // a restore undid the submission
			return nil
		}
		return op.Expect()
	case *pb.BalanceRequest:
		return expect(op, "balance", response[pb.BalanceResponse](op).GetBalance(), strconv.Itoa(m.balance))
	}
	return unexpected(op)
}
