package fsm_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/notify"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// txCentre has a project, a priced queue and a mail server. Holders of /role/staff may do everything.
type txCentre struct {
	*fsmtest.Machine
	t     *testing.T
	clerk *fsmtest.Client
}

func newTxCentre(t *testing.T) *txCentre {
	c := &txCentre{Machine: fsmtest.New(t), t: t}
	c.Upgrade()
	c.Principal("/user/boss", "/role/staff")
	c.clerk = c.Principal("/user/clerk", "/role/staff")
	for _, operation := range command.Operations() {
		c.Clause("/", operation, "/role/staff")
	}
	c.Directory("/project")
	notifytest.Record(c.Machine)
	op := c.Operator
	fsmtest.Must(op, notify.RecordMailServer, &statev1.RecordMailServerRequest{Address: "localhost:25", From: "centre@example.org"})
	fsmtest.Must(op, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	fsmtest.Must(op, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/bank", Asset: "USD", Overdraft: ledger.Unlimited, HoldOverdraft: true})
	fsmtest.Must(op, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/revenue", Asset: "USD"})
	fsmtest.Must(op, project.Create, &pb.CreateProjectRequest{Path: "/project/p0", Manager: "/user/clerk"})
	fsmtest.Must(op, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/hpc"})
	fsmtest.Must(op, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/hpc", Name: "basic", WithoutPrice: "free", Revenue: []string{"/account/revenue"},
		Metrics: []*pb.UsageMetric{{Name: "start", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}}}},
	}})
	fsmtest.Must(op, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/batch"})
	fsmtest.Must(op, job.ChangeQueue, &pb.ChangeQueueRequest{Path: "/queue/batch", Resource: new("/resource/hpc"), Plan: new("basic")})
	return c
}

func (c *txCentre) transaction(steps ...proto.Message) *pb.TransactRequest {
	req := new(pb.TransactRequest)
	for _, step := range steps {
		packed, err := anypb.New(step)
		if err != nil {
			c.t.Fatal(err)
		}
		req.Steps = append(req.Steps, packed)
	}
	return req
}

func createStep(path string) *pb.ChangeRequest {
	return &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: path}}}}}
}

func transferStep(id, debit, credit, amount string) *pb.TransferRequest {
	return &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: id, Debit: debit, Credit: credit, Amount: amount}}}
}

func staffStep(user string) *pb.ChangeRequest {
	grant := &pb.Annotate{Path: user, Annotation: fsmtest.AppliedRole("/role/staff")}
	return &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Annotate{Annotate: grant}}}}
}

// randomSteps returns steps about one user, project and account, so that they depend on each other.
func randomSteps(random *rand.Rand, now int64) (steps []proto.Message) {
	name := func(prefix string, count int) string { return prefix + strconv.Itoa(random.IntN(count)) }
	user, team, account, record := name("/user/u", 3), name("/project/p", 2), name("/account/a", 2), name("r", 4)
	for range 1 + random.IntN(4) {
		amount := strconv.Itoa(1 + random.IntN(20))
		choices := []proto.Message{
			createStep(user), createStep(name("/user/u", 3)), staffStep(user),
			&pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: user}}}}},
			&pb.DisableRequest{Principal: user}, &pb.EnableRequest{Principal: user},
			&pb.SetContactRequest{Principal: user, Email: new(name("m", 1000) + "@example.org")},
			&pb.CreateProjectRequest{Path: team, Manager: "/user/boss"},
			&pb.AddMemberRequest{Project: team, Principal: user}, &pb.RemoveMemberRequest{Project: team, Principal: user},
			&pb.OpenAccountRequest{Path: account, Asset: "USD"},
			transferStep(name("t", 200), "/account/bank", account, amount), transferStep(name("t", 200), account, "/account/bank", amount),
			&pb.SetPayerRequest{Project: team, Accounts: []string{account}, Resources: []string{"/resource"}},
			&pb.GrantAllocationRequest{Project: team, Amount: amount, Source: "/account/bank", EndUnixNanos: now + 30*calendar.Day},
			&pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
				Source: "meter", Id: record, Project: team, Resource: "/resource/hpc", Plan: "basic", Instance: "one",
				StartUnixNanos: now, EndUnixNanos: now, Measures: []*pb.UsageMeasure{{Name: "start", Quantity: amount}},
			}}},
			&pb.VoidUsageRequest{Resource: "/resource/hpc", Source: "meter", Ids: []string{record}, Reason: "mistake"},
			&pb.CreditRequest{Project: team, Resource: "/resource/hpc", Plan: "basic", MonthUnixNanos: now, Amount: "1", Asset: "USD", Reason: "outage"},
			&pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: "/queue/batch", Project: team, Command: []string{"true"}, TimeLimitSeconds: 60}}},
		}
		steps = append(steps, choices[random.IntN(len(choices))])
	}
	return steps
}

// instead applies other commands in place of the centre's last entry, to a machine with empty caches.
func (c *txCentre) instead(before fsmtest.Backup, commands ...*statev1.Command) (*fsm.Machine, []fsm.Result) {
	engine := kv.NewMemory()
	before.CopyTo(engine)
	at := c.Position()
	data, err := fsm.EncodeEntry(&statev1.Entry{UnixNanos: at.Time, Commands: commands})
	if err != nil {
		c.t.Fatal(err)
	}
	machine := fsm.New(engine)
	return machine, machine.Apply(at.Index, at.Term, data)
}

// observeState returns every row, which includes mail, the watch's events and the history of permissions, and
// the answers of the cached evaluator.
func observeState(v *command.ReadView, withAudit bool) (lines []string) {
	for key, value := range v.Dump() {
		if withAudit || !strings.HasPrefix(string(key), "ledger/audit") {
			lines = append(lines, string(key)+"="+string(value))
		}
	}
	v.Caller = command.Caller{Principal: command.System}
	for _, user := range []string{"/user/u0", "/user/u1", "/user/u2"} {
		for _, path := range []string{"/project/p0", "/project/p1", "/account/a0"} {
			res, err := fsm.Ask(v, acl.Check, &pb.CheckRequest{Principal: user, Operation: "Read", Path: path})
			lines = append(lines, fmt.Sprint(user, path, res, err))
		}
	}
	return lines
}

func (c *txCentre) wantStateOf(other *fsm.Machine, withAudit bool, req *pb.TransactRequest) {
	c.t.Helper()
	view := other.View(command.Caller{})
	defer view.Close()
	c.View(func(v *command.ReadView) {
		got, want := observeState(v, withAudit), observeState(view, withAudit)
		if !slices.Equal(got, want) {
			c.t.Fatalf("state after %v (-want +got):\n%.3000s", req, cmp.Diff(want, got))
		}
	})
}

// checkTransaction runs a transaction, and compares it with its commands. It returns those that were kept.
func (c *txCentre) checkTransaction(by *fsmtest.Client, req *pb.TransactRequest) []*statev1.Command {
	whole := fsmtest.Command(by, fsm.Transact, req)
	if !req.DryRun {
		whole.RequestId = "" // a stored response would be the only difference
	}
	var singles []*statev1.Command
	for _, step := range req.Steps {
		d, err := fsm.CommandOfStep(step)
		if err != nil {
			c.t.Fatal(err)
		}
		singles = append(singles, &statev1.Command{Name: d.Name, Caller: whole.Caller, Body: step.Value})
	}
	before := c.Save()
	res, err := fsmtest.Answer(c.t, fsm.Transact, c.Apply(whole)[0])
	oneByOne, results := c.instead(before, singles...)

	refused := slices.IndexFunc(results, func(r fsm.Result) bool { return r.Err != nil })
	if refused >= 0 {
		c.wantRefusal(err, refused, fault.KindOf(results[refused].Err), singles[refused].Name+"): "+results[refused].Err.Error())
	} else if refused = c.forbiddenEffect(before, singles, results); refused >= 0 {
		c.wantRefusal(err, refused, fault.Conflict, "was done before")
	} else if !slices.EqualFunc(res.GetResponses(), results, func(got *anypb.Any, want fsm.Result) bool { return slices.Equal(got.Value, want.Body) }) {
		c.t.Fatalf("%v: got %v, %v; want %v", req, res, err, results)
	}
	if refused >= 0 || req.DryRun {
		unchanged, _ := c.instead(before)
		c.wantStateOf(unchanged, req.DryRun && !errors.Is(err, fault.Denied), req)
		return nil
	}
	c.wantStateOf(oneByOne, true, req)
	return singles
}

// foundItsID reports whether a result of randomSteps says that its work was done before.
func foundItsID(result fsm.Result) bool {
	switch res := result.Response.(type) {
	case *pb.TransferResponse:
		return len(res.Existing) > 0
	case *pb.SubmitUsageResponse:
		return res.Results[0].State == "duplicate" || res.Results[0].Retried
	}
	return false
}

func usedNewID(result fsm.Result) bool {
	switch res := result.Response.(type) {
	case *pb.TransferResponse:
		return res.Created > 0
	case *pb.SubmitUsageResponse:
		return !foundItsID(result)
	}
	return false
}

// forbiddenEffect returns the first command without a new id that changes the state although another one
// was done before them all, or -1. The results are those of the commands in order.
func (c *txCentre) forbiddenEffect(before fsmtest.Backup, commands []*statev1.Command, results []fsm.Result) int {
	var repeats []int
	for i, result := range results {
		if foundItsID(result) {
			if _, alone := c.instead(before, commands[i]); foundItsID(alone[0]) {
				repeats = append(repeats, i)
			}
		}
	}
	for i := range commands {
		if !slices.ContainsFunc(repeats, func(other int) bool { return other != i }) {
			continue
		}
		earlier, _ := c.instead(before, commands[:i]...)
		later, _ := c.instead(before, commands[:i+1]...)
		if later.Position().Hash != earlier.Position().Hash && !usedNewID(results[i]) {
			return i
		}
	}
	return -1
}

func (c *txCentre) wantRefusal(err error, step int, kind fault.Kind, says string) {
	c.t.Helper()
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok || f.Kind != kind || f.Details["step"] != strconv.Itoa(step) || !strings.Contains(f.Message, says) {
		c.t.Fatalf("got %#v, want step %d refused as %s: %s", err, step, kind, says)
	}
}

func TestTransactionsEqualTheirCommandsOrChangeNothing(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
	drawn, kept := make(map[string]bool), make(map[string]bool)
	for seed := range uint64(6) {
		c, random := newTxCentre(t), rand.New(rand.NewPCG(seed, 0))
		callers := []*fsmtest.Client{c.Operator, c.Operator, c.clerk, c.clerk, c.clerk, c.Principal("/user/guest")}
		for range 150 {
			by := callers[random.IntN(len(callers))]
			req := c.transaction(randomSteps(random, c.Position().Time)...)
			drawn[req.Steps[0].TypeUrl] = true
			c.Wait(random.Int64N(600) * calendar.Second)
			if random.IntN(2) == 0 {
				c.checkTransaction(by, &pb.TransactRequest{Steps: req.Steps, DryRun: true})
			}
			for i := range c.checkTransaction(by, req) {
				kept[req.Steps[i].TypeUrl] = true
			}
		}
	}
	if diff := cmp.Diff(drawn, kept); diff != "" {
		t.Errorf("some steps never succeeded (-drawn +kept):\n%s", diff)
	}
}
