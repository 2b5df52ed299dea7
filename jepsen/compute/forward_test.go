package compute

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"acquired/client"
	"acquired/client/work"
	"acquired/cmd/acquired/worker/forward"
	"acquired/jepsen/cluster"
	pb "acquired/proto/acquired/v1"
)

var forwarded = flag.Int("forwarded", 100, "how many jobs TestForward sends to the partner")

// openShop gives a cluster the queue /queue/q, whose runs cost a cent each and a cent for each
// core-millisecond, and an account that can pay for them.
func openShop(t testing.TB, c *cluster.Cluster) {
	c.Run("ledger", "create-asset", "USD", "--scale", "2")
	c.Run("ledger", "open-account", "/account/bank", "--asset", "USD", "--overdraft", "unlimited")
	c.Run("ledger", "open-account", "/account/buyer", "--asset", "USD")
	c.Run("ledger", "transfer", "/account/bank", "/account/buyer", "1000000000000000000.00")
	c.Run("ledger", "open-account", "/account/shop", "--asset", "USD")
	c.Run("claim", "put-resource", "/resource/cluster")
	cent := []*pb.UsagePrice{{Asset: "USD", Amount: "0.01"}}
	_, err := c.Dial().Usage.PutPlan(t.Context(), &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/cluster", Name: "basic", WithoutPrice: "fail", Revenue: []string{"/account/shop"},
		Metrics: []*pb.UsageMetric{{Name: "start", Function: "sum", Per: 1, Prices: cent}, {Name: "core", Function: "sum", Per: 1000, Prices: cent}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	c.Run("job", "create-queue", "/queue/q", "--resource", "/resource/cluster", "--plan", "basic")
}

// TestForward kills both leaders and the forwarder while jobs are forwarded. Both sides have the same
// prices, so both shops must earn the same.
func TestForward(t *testing.T) {
	t.Parallel()
	here, there := cluster.Start(t, cluster.Options{}), cluster.Start(t, cluster.Options{})
	openShop(t, here)
	openShop(t, there)
	local, partner, n := here.Dial(), there.Dial(), *forwarded

	// Each job at the partner needs a permit, so that the faults fall in the middle of the work.
	var mu sync.Mutex
	runs, permits := make(map[string]int), make(chan struct{}, 2*n)
	working, stopWorking := context.WithCancel(context.Background())
	var worker sync.WaitGroup
	defer worker.Wait()
	defer stopWorking()
	worker.Go(func() {
		w := work.Worker{Queues: []string{"/queue/q"}, Size: &pb.JobSize{CoreThousandths: 20_000}, Lease: 10 * time.Minute}
		_ = work.Run(working, partner, w, func(ctx context.Context, task *work.Task) error {
			select {
			case <-permits:
			case <-ctx.Done():
				return ctx.Err()
			}
			number := task.Environment[0].Value
			mu.Lock()
			defer mu.Unlock()
			if runs[number]++; number == "7" && runs[number] == 1 {
				return &work.Failure{Status: 3}
			}
			return nil
		})
	})
	forwarder := func() *process {
		return background(t, here, nil, "worker", "forward", "/queue/q", "--partner", there.Context(), "--to", "/queue/q",
			"--payer", "/account/buyer", "--cores", "50", "--lease", "15s")
	}
	running := forwarder()
	here.Run("job", "submit", "/queue/q", "--payer", "/account/buyer", "--array", fmt.Sprint("1-", n), "--tag", "a=b", "--", "true")
	restartLeader := func(c *cluster.Cluster) func() {
		return func() {
			leader := c.ActingLeader()
			leader.Kill()
			leader.Start()
			leader.WaitReady(2 * time.Minute)
		}
	}
	restartForwarder := func(s syscall.Signal) func() {
		return func() {
			running.signal(s)
			running = forwarder()
		}
	}
	faults := []func(){
		restartForwarder(syscall.SIGKILL), restartLeader(here), restartForwarder(syscall.SIGTERM), restartLeader(there),
		restartForwarder(syscall.SIGKILL), restartLeader(there), restartLeader(here),
	}
	for _, fault := range faults {
		for range n / (len(faults) + 1) {
			permits <- struct{}{}
		}
		poll.Until(t, "half of the permitted jobs have run", func() bool { return len(permits) <= n/(len(faults)+1)/2 })
		fault()
	}
	close(permits)
	here.Run("job", "wait", "--tag", "a=b", "--timeout", "2m")

	mu.Lock()
	for i := 1; i <= n; i++ {
		if got := runs[fmt.Sprint(i)]; got != 1 && i != 7 || got != 2 && i == 7 {
			t.Errorf("task %d ran %d times at the partner", i, got)
		}
	}
	mu.Unlock()
	latest := client.WithRead(t.Context(), client.Latest)
	earned, err := local.Ledger.Balance(latest, &pb.BalanceRequest{Path: "/account/shop"})
	paid, err2 := partner.Ledger.Balance(latest, &pb.BalanceRequest{Path: "/account/shop"})
	if err != nil || err2 != nil || earned.Available != paid.Available || earned.Available == "0.00" {
		t.Errorf("the shops earned %s and %s (%v, %v)", earned.GetAvailable(), paid.GetAvailable(), err, err2)
	}
	reconcile := []string{"worker", "reconcile", "/queue/q", "--partner", there.Context(), "-o", "json"}
	var report forward.Report
	if err := json.Unmarshal([]byte(here.Run(reconcile...)), &report); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d jobs: %+v", n, report)
	if report.Jobs != n || report.LocalCost["USD"] != earned.Available || report.PartnerCost["USD"] != paid.Available || report.Receipts["USD"] == "" {
		t.Errorf("the report does not match the balance of %s", earned.Available)
	}

	// A job that ran here must show up as a difference.
	running.signal(syscall.SIGTERM)
	background(t, here, nil, "worker", "run", "/queue/q", "--no-isolation")
	here.Run("job", "submit", "/queue/q", "--payer", "/account/buyer", "--wait", "--", "sleep", "0.01")
	if output, err := here.Command(t.Context(), reconcile...).CombinedOutput(); err == nil || !strings.Contains(string(output), "records differ for 1 job") {
		t.Errorf("after a job that was not forwarded: %v, %s", err, output)
	}
}

func TestForwardedJobIsCancelledAtThePartner(t *testing.T) {
	t.Parallel()
	here, there := cluster.Start(t, cluster.Options{Nodes: 1}), cluster.Start(t, cluster.Options{Nodes: 1})
	openShop(t, here)
	openShop(t, there)
	partner := there.Dial()
	background(t, there, nil, "worker", "run", "/queue/q", "--no-isolation")
	background(t, here, nil, "worker", "forward", "/queue/q", "--partner", there.Context(), "--to", "/queue/q", "--payer", "/account/buyer")
	here.Run("job", "submit", "/queue/q", "--payer", "/account/buyer", "--tag", "a=b", "--", "sleep", "1000")
	poll.Until(t, "it runs", func() bool { return counts(t, partner, "/queue/q").GetRunning() == 1 })
	here.Run("job", "cancel", "--tag", "a=b")
	_ = here.Command(t.Context(), "job", "wait", "--tag", "a=b").Run() // it exits with the job's status
	if got := here.Run("worker", "reconcile", "/queue/q", "--partner", there.Context()); counts(t, partner, "/queue/q").GetEnded() != 1 || !strings.Contains(got, "1 compared") {
		t.Errorf("the partner's job has not ended:\n%s", got)
	}
}
