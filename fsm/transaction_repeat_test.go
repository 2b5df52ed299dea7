package fsm_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func paymentStep(id string) *pb.TransferRequest {
	return transferStep(id, "/account/bank", "/account/revenue", "40")
}

func (c *txCentre) allocationStep() *pb.GrantAllocationRequest {
	return &pb.GrantAllocationRequest{Project: "/project/p0", Amount: "40", Source: "/account/bank", EndUnixNanos: c.Position().Time + 30*calendar.Day}
}

func (c *txCentre) usageRecords(ids ...string) (records []*pb.UsageRecord) {
	now := c.Position().Time
	for _, id := range ids {
		records = append(records, &pb.UsageRecord{
			Source: "meter", Id: id, Project: "/project/p0", Resource: "/resource/hpc", Plan: "basic", Instance: "one",
			StartUnixNanos: now, EndUnixNanos: now, Measures: []*pb.UsageMeasure{{Name: "start", Quantity: "1"}},
		})
	}
	return records
}

func claimStep(id string, pay ...*pb.Step) *pb.PlaceClaimsRequest {
	return &pb.PlaceClaimsRequest{Project: "/project/p0", Ids: []string{id}, Items: []*pb.ClaimItem{{Resource: "/resource/hpc", Amount: 1}}, Pay: pay}
}

// partialClaimStep places as many of 20 claims as the quota allows.
func partialClaimStep(prefix string) *pb.PlaceClaimsRequest {
	step := claimStep(prefix)
	step.AtLeast = 1
	for i := range 19 {
		step.Ids = append(step.Ids, prefix+"-"+strconv.Itoa(i))
	}
	return step
}

func ledgerStep(id string) *pb.Step {
	return &pb.Step{Step: &pb.Step_Transfer{Transfer: paymentStep(id).Transfers[0]}}
}

// newShop returns a centre whose project has a payer.
func newShop(t *testing.T) *txCentre {
	c := newTxCentre(t)
	payer := &pb.SetPayerRequest{Project: "/project/p0", Accounts: []string{"/account/bank"}, Resources: []string{"/resource"}}
	c.mustTransact(payer)
	return c
}

func (c *txCentre) mustTransact(steps ...proto.Message) *pb.TransactResponse {
	c.t.Helper()
	return fsmtest.Must(c.clerk, fsm.Transact, c.transaction(steps...))
}

// sendAgain sends a transaction with a new request id, and checks that it changes nothing.
func (c *txCentre) sendAgain(req *pb.TransactRequest) (*pb.TransactResponse, error) {
	c.t.Helper()
	before := c.Save()
	res, err := fsmtest.Do(c.clerk, fsm.Transact, req)
	if unchanged, _ := c.instead(before); unchanged.Position().Hash != c.Hash() {
		c.t.Fatalf("the state changed when %v was sent again: got %v, %v", req, res, err)
	}
	return res, err
}

// repeatedStep returns the detail of a refusal that names a step that was done before.
func repeatedStep(err error) string {
	if f, ok := errors.AsType[*fault.Fault](err); ok {
		return f.Details["repeated_step"]
	}
	return ""
}

func (c *txCentre) wantRepeatRefused(err error, step int, kind fault.Kind, repeated int) {
	c.t.Helper()
	c.wantRefusal(err, step, kind, "was done before")
	if got := repeatedStep(err); got != strconv.Itoa(repeated) {
		c.t.Errorf("%v: got the repeated step %q, want %d", err, got, repeated)
	}
}

func TestTransactionSentTwiceLeavesTheStateOfSendingItOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
	var accepted, refused int
	for seed := range uint64(4) {
		c, random := newTxCentre(t), rand.New(rand.NewPCG(seed, 1))
		var done []*pb.TransactRequest
		var claims int
		for order := range 150 {
			steps := randomSteps(random, c.Position().Time)
			if random.IntN(4) == 0 {
				steps = append(steps, partialClaimStep("vm"+strconv.Itoa(order)))
				claims++
			}
			// The quota grows, so that a later delivery could place the claims that the first could not.
			c.mustTransact(&pb.SetLimitRequest{Project: "/project/p0", Resource: "/resource/hpc", Total: strconv.Itoa(claims)})
			steps = slices.Insert(steps, random.IntN(len(steps)+1), proto.Message(paymentStep("order-"+strconv.Itoa(order))))
			req := c.transaction(steps...)
			if _, err := fsmtest.Do(c.clerk, fsm.Transact, req); err != nil {
				continue
			}
			done = append(done, req)
			// An older order meets a state that other transactions have changed since.
			for _, again := range []*pb.TransactRequest{req, done[random.IntN(len(done))]} {
				c.Wait(random.Int64N(600) * calendar.Second)
				res, err := c.sendAgain(again)
				switch {
				case res.GetRepeated():
					accepted++
				case repeatedStep(err) != "":
					refused++
				default:
					t.Fatalf("seed %d: %v returned %v, %v, which does not say that it was done before", seed, again, res, err)
				}
			}
		}
	}
	if accepted < 10 || refused < 10 {
		t.Errorf("%d repeats were accepted and %d refused, want at least 10 of each", accepted, refused)
	}
}

func (c *txCentre) completionStep() proto.Message {
	spec := &pb.JobSpec{Queue: "/queue/batch", Project: "/project/p0", Command: []string{"true"}, TimeLimitSeconds: 60}
	c.mustTransact(&pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
	size := &pb.JobSize{CoreThousandths: 1000}
	worker := fsmtest.Must(c.clerk, job.Join, &pb.JoinWorkersRequest{Queues: []string{"/queue/batch"}, Size: size}).Worker
	taken := fsmtest.Must(c.clerk, job.Take, &pb.TakeJobsRequest{Worker: worker, Free: size}).Jobs[0]
	return &pb.CompleteJobRequest{Id: taken.Id, Token: taken.Token}
}

func (c *txCentre) finishStep() *pb.FinishRequest {
	measures := []*pb.SaleMeasure{{Name: "start", Quantity: "1"}}
	reserved := fsmtest.Must(c.Operator, billing.Reserve, &statev1.ReserveSale{
		Project: "/project/p0", Resource: "/resource/hpc", Plan: "basic", AtMost: measures, LifetimeSeconds: 60,
		User: &statev1.Caller{Principal: "/user/clerk", Method: command.ByCertificate, IssuedUnixNanos: c.Position().Time},
	})
	return &pb.FinishRequest{Id: reserved.Sale.Id, Measures: measures}
}

func TestTransactionRecognizesEveryKindOfID(t *testing.T) {
	t.Parallel()
	for name, newStep := range map[string]func(c *txCentre) proto.Message{
		"transfer": func(*txCentre) proto.Message { return paymentStep("order") },
		"op with a guard": func(c *txCentre) proto.Message {
			guard := &pb.Guard{Guard: &pb.Guard_NotAfterUnixNanos{NotAfterUnixNanos: c.Position().Time + calendar.Day}}
			return &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Guard{Guard: guard}}, ledgerStep("order")}}
		},
		"usage": func(c *txCentre) proto.Message { return &pb.SubmitUsageRequest{Records: c.usageRecords("a")} },
		"failed usage": func(c *txCentre) proto.Message {
			records := c.usageRecords("a")
			records[0].Plan = "none"
			return &pb.SubmitUsageRequest{Records: records}
		},
		"prepaid usage": func(c *txCentre) proto.Message {
			return &pb.SubmitUsageRequest{Records: c.usageRecords("a"), OnlyIfFunded: true}
		},
		"import":     func(c *txCentre) proto.Message { return &pb.ImportUsageRequest{Records: c.usageRecords("a", "b")} },
		"sale":       func(c *txCentre) proto.Message { return c.finishStep() },
		"completion": (*txCentre).completionStep,
		"claim":      func(*txCentre) proto.Message { return claimStep("vm") },
		"paid claim": func(*txCentre) proto.Message { return claimStep("vm", ledgerStep("order")) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newShop(t)
			step, grant := newStep(c), c.allocationStep()
			// An id that an earlier step of the same transaction has used is no repeat.
			if c.mustTransact(step, step, grant).Repeated {
				t.Error("the first transaction is reported as repeated")
			}
			_, err := c.sendAgain(c.transaction(step, grant))
			c.wantRepeatRefused(err, 1, fault.Conflict, 0)
			_, err = c.sendAgain(c.transaction(grant, step))
			c.wantRepeatRefused(err, 0, fault.Conflict, 1)
			_, err = c.sendAgain(c.transaction(createStep("/user/boss"), step))
			c.wantRepeatRefused(err, 0, fault.Exists, 1)
			if res, err := c.sendAgain(c.transaction(step, step)); !res.GetRepeated() {
				t.Errorf("only repeats: got %v, %v; want a response that is marked as repeated", res, err)
			}
		})
	}
}

func TestTransactionWithATakenJobNameIsNotReportedAsDone(t *testing.T) {
	t.Parallel()
	c := newShop(t)
	index := &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Name: "index", Queue: "/queue/batch", Project: "/project/p0", Command: []string{"true"}}}}
	grant := c.allocationStep()
	c.mustTransact(index, index, grant, paymentStep("order"))
	for _, refused := range []struct {
		position int
		kind     fault.Kind
		steps    []proto.Message
	}{
		{1, fault.Conflict, []proto.Message{index, grant}},
		{0, fault.Conflict, []proto.Message{grant, index}},
		{0, fault.Exists, []proto.Message{createStep("/user/boss"), index}},
	} {
		_, err := c.sendAgain(c.transaction(refused.steps...))
		c.wantRefusal(err, refused.position, refused.kind, "was done before")
		if got := repeatedStep(err); got != "" {
			t.Errorf("%v: got the repeated step %s, want none", err, got)
		}
	}
	_, err := c.sendAgain(c.transaction(index, grant, paymentStep("order")))
	c.wantRepeatRefused(err, 1, fault.Conflict, 2)
	if res, err := c.sendAgain(c.transaction(index, index)); !res.GetRepeated() {
		t.Errorf("only the job: got %v, %v; want a response that is marked as repeated", res, err)
	}
}

func TestTransactionWithATakenJobNameAtFormat9(t *testing.T) {
	t.Parallel()
	c := &txCentre{Machine: fsmtest.New(t), t: t}
	c.clerk = c.Operator
	fsmtest.Must(c.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 9})
	index := &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Name: "index", Queue: "/queue/free", Command: []string{"true"}}}}
	c.mustTransact(&pb.CreateQueueRequest{Path: "/queue/free"}, index)
	_, err := c.sendAgain(c.transaction(index, &pb.CreateAssetRequest{Code: "GBP", Scale: 2}))
	c.wantRepeatRefused(err, 1, fault.Conflict, 0)
}

func TestTransactionRepeatedInOneLogEntry(t *testing.T) {
	t.Parallel()
	c := newShop(t)
	order := c.transaction(paymentStep("order"), c.allocationStep())
	first, second := fsmtest.Command(c.clerk, fsm.Transact, order), fsmtest.Command(c.clerk, fsm.Transact, order)
	results := c.Apply(first, second, first)
	if err := errors.Join(results[0].Err, results[2].Err); err != nil {
		t.Fatalf("the first delivery, or its retry: %v", err)
	}
	c.wantRepeatRefused(results[1].Err, 1, fault.Conflict, 0)
	c.wantAuditLines(second.RequestId, "allocation.grant conflict")

	order.DryRun = true
	preview := fsmtest.Command(c.clerk, fsm.Transact, order)
	c.wantRepeatRefused(c.Apply(preview)[0].Err, 1, fault.Conflict, 0)
	c.wantAuditLines(preview.RequestId)
}

func TestTransactionRepeatedWithStepsThatChangeNothing(t *testing.T) {
	t.Parallel()
	c := newShop(t)
	c.Leaf("/data/set")
	steps := []proto.Message{
		paymentStep("order"),
		&pb.SetContactRequest{Principal: "/user/boss", Email: new("boss@example.org"), DisplayName: new("Boss")},
		&pb.GrantPermissionRequest{Path: "/data/set", Operations: []string{"Read"}, To: []string{"/user/boss"}},
		&pb.SetLimitRequest{Project: "/project/p0", Resource: "/resource/hpc", Total: "5"},
	}
	c.mustTransact(steps...)
	if res, err := c.sendAgain(c.transaction(steps...)); !res.GetRepeated() {
		t.Errorf("got %v, %v; want a response that is marked as repeated", res, err)
	}
	c.mustTransact(&pb.SetLimitRequest{Project: "/project/p0", Resource: "/resource/hpc", Total: "2"})
	_, err := c.sendAgain(c.transaction(steps...))
	c.wantRepeatRefused(err, 3, fault.Conflict, 0)
}

func TestTransactionWithOldAndNewIDs(t *testing.T) {
	t.Parallel()
	c := newShop(t)
	c.mustTransact(paymentStep("old"), &pb.ImportUsageRequest{Records: c.usageRecords("old")})
	mixed := func(id string) *pb.TransferRequest {
		return &pb.TransferRequest{Transfers: slices.Concat(paymentStep(id).Transfers, paymentStep("old").Transfers)}
	}
	_, err := c.sendAgain(c.transaction(claimStep("new", ledgerStep("old")), c.allocationStep()))
	c.wantRepeatRefused(err, 1, fault.Conflict, 0)

	// The caller must not take these refusals for a sign that its new payment was made.
	unfunded := transferStep("new", "/account/revenue", "/account/bank", "1000000")
	twoClaims := claimStep("placed")
	c.mustTransact(twoClaims)
	twoClaims.Ids = append(twoClaims.Ids, "new")
	for _, refused := range []struct {
		kind  fault.Kind
		steps []proto.Message
	}{
		{fault.Conflict, []proto.Message{paymentStep("old"), c.allocationStep(), paymentStep("new")}},
		{fault.Conflict, []proto.Message{twoClaims, c.allocationStep()}},
		{fault.Conflict, []proto.Message{mixed("new"), c.allocationStep()}},
		{fault.Exists, []proto.Message{paymentStep("new"), createStep("/user/boss"), paymentStep("new")}},
		{fault.Exists, []proto.Message{paymentStep("old"), createStep("/user/boss"), unfunded}},
		{fault.Insufficient, []proto.Message{paymentStep("old"), unfunded}},
		{fault.Insufficient, []proto.Message{unfunded, paymentStep("old")}},
	} {
		if _, err := c.sendAgain(c.transaction(refused.steps...)); !errors.Is(err, refused.kind) || repeatedStep(err) != "" {
			t.Errorf("%v: got %#v, want %s without a repeated step", refused.steps, err, refused.kind)
		}
	}
	// A feed that resends its last records does nothing twice.
	for _, steps := range [][]proto.Message{
		{paymentStep("old"), paymentStep("a")},
		{paymentStep("old"), mixed("b")},
		{&pb.SubmitUsageRequest{Records: c.usageRecords("old", "d")}, c.allocationStep()},
		{&pb.ImportUsageRequest{Records: c.usageRecords("old", "e")}, c.allocationStep()},
	} {
		if c.mustTransact(steps...).Repeated {
			t.Errorf("%v has a new id, and is reported as repeated", steps)
		}
		if res, err := c.sendAgain(c.transaction(steps...)); !res.GetRepeated() && repeatedStep(err) == "" {
			t.Errorf("%v again: got %v, %v; want a repeat", steps, res, err)
		}
	}
}

func TestTransactionReleasesAnExpiredSale(t *testing.T) {
	t.Parallel()
	c := newShop(t)
	release := &pb.FinishRequest{Id: c.finishStep().Id}
	c.Wait(120 * calendar.Second)
	c.mustTransact(release, c.allocationStep())
}

func TestTransactionRepeatedAtFormat6TakesEffectAgain(t *testing.T) {
	t.Parallel()
	c := &txCentre{Machine: fsmtest.New(t), t: t}
	c.clerk = c.Operator
	fsmtest.Must(c.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 6})
	fsmtest.Must(c.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	c.mustTransact(
		&pb.OpenAccountRequest{Path: "/account/bank", Asset: "USD", Overdraft: ledger.Unlimited},
		&pb.OpenAccountRequest{Path: "/account/revenue", Asset: "USD"}, paymentStep("order"),
	)
	if c.mustTransact(paymentStep("order"), &pb.CreateAssetRequest{Code: "EUR", Scale: 2}).Repeated || c.mustTransact(paymentStep("order")).Repeated {
		t.Error("a response of format 6 has a field of format 7")
	}
	c.Upgrade()
	_, err := c.sendAgain(c.transaction(paymentStep("order"), &pb.CreateAssetRequest{Code: "GBP", Scale: 2}))
	c.wantRepeatRefused(err, 1, fault.Conflict, 0)
}
