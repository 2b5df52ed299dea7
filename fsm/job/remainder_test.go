package job_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// TestShortJobsPayTheirTotal runs random short jobs of two projects and a named account. Each payer must
// have paid its own total, rounded down once, and get all of it back if every job is refunded or voided.
func TestShortJobsPayTheirTotal(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	const millisecondsPerCent = 9000 // at 4.00 an hour
	for seed := range uint64(4) {
		c, random := newQuotaCentre(t), rand.New(rand.NewPCG(seed, 0))
		payers := []struct {
			project, account string
			isNamed          bool
			milliseconds     uint64
		}{{labProject, "/account/lab", false, 0}, {otherProject, "/account/other", false, 0}, {labProject, physics, true, 0}}
		for _, p := range payers[:2] {
			fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: p.account, Asset: "USD"})
			c.fund(p.account, "100.00")
			fsmtest.Must(c.Operator, project.SetPayer, &pb.SetPayerRequest{Project: p.project, Accounts: []string{p.account}, Resources: []string{coresResource}})
		}
		var ids []string
		for range 60 {
			p := &payers[random.IntN(len(payers))]
			s := jobOf(p.project, 1000)
			s.Queue, s.TimeLimitSeconds = short, 1+random.Uint64N(20)
			if p.isNamed {
				s.Payer = p.account
			}
			ids = append(ids, c.submit(c.paul, s))
			run := c.one.run(ids[len(ids)-1])
			c.Wait(20 * second)
			used := min(s.TimeLimitSeconds*1000, random.Uint64N(20_000)) / 9 * 9 // the cost is then exact
			p.milliseconds += used
			isFrozen := random.IntN(8) == 0
			if isFrozen { // a refused payment is repeated, and must carry nothing twice
				fsmtest.Must(c.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: p.account, Frozen: new(true)})
			}
			c.one.mustComplete(run, used, 0)
			if isFrozen {
				fsmtest.Must(c.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: p.account, Frozen: new(false)})
				c.tick(2 * 60 * minute)
			}
			cents := p.milliseconds / millisecondsPerCent
			got := mustAsk(c, ledger.Balance, &pb.BalanceRequest{Path: p.account})
			if want := fmt.Sprintf("%d.%02d", cents/100, cents%100); got.DebitsPosted != want || got.DebitsPending != "0.00" {
				t.Fatalf("seed %d: after %d ms, got %v, want %s paid and nothing reserved", seed, p.milliseconds, got, want)
			}
		}
		for _, id := range ids {
			switch random.IntN(3) {
			case 0:
				fsmtest.Must(c.Operator, billing.Void, &pb.VoidUsageRequest{Resource: cluster, Ids: []string{id + "/1"}, Reason: "an outage"})
				continue
			case 1: // the job leaves the reservation that paid
				fsmtest.Must(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: []string{id}})
				fsmtest.Must(c.paul, job.Cancel, &pb.CancelJobsRequest{Ids: []string{id}})
			}
			_, err := fsmtest.Do(c.Operator, job.Refund, &pb.RefundJobRequest{Id: id, Reason: "an outage"})
			if err != nil && !strings.Contains(err.Error(), "nothing left to refund") {
				t.Fatal(err)
			}
		}
		if got := mustAsk(c, ledger.Balance, &pb.BalanceRequest{Path: income}).Balance; got != "0.00" {
			t.Errorf("seed %d: the centre keeps %s after all refunds", seed, got)
		}
		c.check()
	}
}
