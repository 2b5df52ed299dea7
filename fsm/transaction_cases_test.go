package fsm_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/erasure"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (c *txCentre) wantAuditLines(requestID string, want ...string) {
	c.t.Helper()
	got, _ := c.auditOf(requestID)
	if !slices.Equal(got, want) {
		c.t.Errorf("audit lines of %s: got %q, want %q", requestID, got, want)
	}
}

func TestTransactionRetries(t *testing.T) {
	t.Parallel()
	c := newTxCentre(t)
	send := func(id string, dryRun bool, deposit string) fsm.Result {
		req := c.transaction(
			createStep("/user/ada"), &pb.AddMemberRequest{Project: "/project/p0", Principal: "/user/ada"},
			&pb.OpenAccountRequest{Path: "/account/ada", Asset: "USD"},
			transferStep("deposit", "/account/bank", "/account/ada", deposit), transferStep("fee", "/account/ada", "/account/revenue", "5"),
		)
		req.DryRun = dryRun
		sent := fsmtest.Command(c.clerk, fsm.Transact, req)
		sent.RequestId = id
		return c.Apply(sent)[0]
	}
	for range 2 {
		err := send("short", false, "1").Err
		c.wantRefusal(err, 4, fault.Insufficient, "/account/ada has 1.00 USD")
		if id := err.(*fault.Fault).Details["kept_as"]; id != "" {
			t.Errorf("the refusal claims to be stored as %s", id)
		}
	}
	c.wantAuditLines("short", "ledger.transfer insufficient")

	preview, first, retry := send("enough", true, "9"), send("enough", false, "9"), send("enough", false, "9")
	if err := errors.Join(preview.Err, first.Err, retry.Err); err != nil {
		t.Fatal(err)
	}
	if retry.Index != first.Index || !slices.Equal(retry.Body, first.Body) {
		t.Errorf("the retry returned %v, want %v", retry, first)
	}
	want := proto.CloneOf(first.Response.(*pb.TransactResponse))
	want.DryRun = true
	if late := send("enough", true, "9"); !proto.Equal(late.Response, want) {
		t.Errorf("a dry run of the retry returned %v and %v, want %v", late.Response, late.Err, want)
	}
	if err := send("enough", true, "8").Err; !errors.Is(err, fault.Conflict) {
		t.Errorf("a dry run of other steps with a used id returned %v, want a conflict", err)
	}
	c.wantRefusal(send("short", true, "1").Err, 4, fault.Insufficient, "/account/ada has 1.00 USD")
	c.wantRefusal(send("unused", true, "9").Err, 0, fault.Exists, "/user/ada")
	c.wantAuditLines("enough", "acl.change", "project.add_member", "ledger.open_account", "ledger.transfer", "ledger.transfer")
}

func TestTransactionRefusesAStep(t *testing.T) {
	t.Parallel()
	c := newTxCentre(t)
	if _, err := fsmtest.Do(c.clerk, ledger.Transfer, transferStep("burnt", "/account/revenue", "/account/bank", "1")); err == nil {
		t.Fatal("an empty account has paid")
	}
	fund := transferStep("fund", "/account/bank", "/account/revenue", "1")
	chains := transferStep("much", "/account/revenue", "/account/bank", "100")
	chains.Chains = true
	chains.Transfers = append(chains.Transfers, fund.Transfers...)
	c.Principal("/user/treasurer", "/role/treasurer")
	restrict := &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{
		Path: "/account/bank",
		Annotation: &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{
			Operation: "Spend", Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/treasurer"}}}},
		}}},
	}}}}}
	for _, test := range []struct {
		first, second proto.Message
		kind          fault.Kind
		says          string
	}{
		{restrict, fund, fault.Denied, "may not Spend"},
		{&pb.RevokeRequest{Principal: "/user/clerk"}, fund, fault.Denied, "credential"},
		{fund, transferStep("burnt", "/account/revenue", "/account/bank", "1"), fault.Insufficient, "has 0.00"},
		{createStep("/user/ada"), chains, fault.Insufficient, "100.00"},
		{fund, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{Resource: "/resource/hpc"}}}, fault.Conflict, "record 0"},
		{fund, &statev1.TickRequest{}, fault.Invalid, "TickRequest"},
		{fund, c.transaction(fund), fault.Invalid, "batch.transact cannot"},
		{fund, &pb.JobAnswersRequest{Id: "1.1"}, fault.Invalid, "job.answers cannot"},
	} {
		before := c.Hash()
		_, err := fsmtest.Do(c.clerk, fsm.Transact, c.transaction(test.first, test.second))
		c.wantRefusal(err, 1, test.kind, test.says)
		if c.Hash() != before {
			t.Errorf("the state changed despite %v", err)
		}
	}
}

func TestTransactionLimits(t *testing.T) {
	t.Parallel()
	c := newTxCentre(t)
	for says, steps := range map[string][]proto.Message{
		"1 to 100 steps, not 0":   nil,
		"1 to 100 steps, not 101": slices.Repeat([]proto.Message{createStep("/user/ada")}, 101),
		"1048576":                 {createStep(strings.Repeat("a", 1<<20))},
	} {
		_, err := fsmtest.Do(c.clerk, fsm.Transact, c.transaction(steps...))
		if !errors.Is(err, fault.Invalid) || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want it invalid: %s", err, says)
		}
	}
}

func TestTransactionHasOneBudget(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	c := &txCentre{Machine: fsmtest.New(t), t: t}
	c.Upgrade()
	c.Clause("/", command.View)
	c.Clause("/data", command.Write)
	writer := c.Principal("/user/writer")
	var steps []proto.Message
	for i := range 100 {
		step := new(pb.ChangeRequest)
		for j := range 100 {
			step.Changes = append(step.Changes, createStep(fmt.Sprintf("/data/n%d-%d", i, j)).Changes...)
		}
		steps = append(steps, step)
	}
	before := c.Hash()
	sent := fsmtest.Command(writer, fsm.Transact, c.transaction(steps...))
	refusal, _ := errors.AsType[*fault.Fault](c.Apply(sent)[0].Err)
	if refusal == nil || c.Hash() != before {
		t.Fatalf("got %v, want a refusal and no change", refusal)
	}
	step, _ := strconv.Atoi(refusal.Details["step"])
	c.wantRefusal(refusal, step, fault.Exhausted, "units of work")
	c.wantAuditLines(sent.RequestId, "acl.change exhausted")
	fsmtest.Must(writer, fsm.Transact, c.transaction(steps[:step]...))
}

func TestTransactionLimitsItsResponses(t *testing.T) {
	t.Parallel()
	c := newTxCentre(t)
	// The response repeats the items for each id, which makes it about 1.2 MB.
	place := &pb.PlaceClaimsRequest{Project: "/project/p0", Principal: "/user/clerk"}
	for i := range claim.MaxItems {
		resource := fmt.Sprintf("/resource/r%059d", i)
		fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: resource})
		place.Items = append(place.Items, &pb.ClaimItem{Resource: resource, Amount: 1})
	}
	for i := range claim.MaxIDs {
		place.Ids = append(place.Ids, strconv.Itoa(i))
	}
	before := c.Hash()
	_, err := fsmtest.Do(c.Operator, fsm.Transact, c.transaction(place, place, place, place))
	c.wantRefusal(err, 3, fault.Exhausted, "the limit is 4194304")
	if c.Hash() != before {
		t.Error("the state changed")
	}
	fsmtest.Must(c.Operator, fsm.Transact, c.transaction(place, place, place))
}

func TestTransactionThatIsUndoneLeavesLaterHistoryWhole(t *testing.T) {
	t.Parallel()
	c := newTxCentre(t)
	undone := c.transaction(createStep("/user/ada"), staffStep("/user/ada"), createStep("/user/ada"))
	c.Apply(fsmtest.Command(c.Operator, fsm.Transact, undone), fsmtest.Command(c.clerk, acl.Change, createStep("/user/bob")))
	c.View(func(v *command.ReadView) {
		if cause, _ := kv.CauseAt(v, kv.Moment{Time: v.Time, Step: 1}); cause.By != "/user/clerk" {
			t.Errorf("the entry's first change is by %q, want the clerk", cause.By)
		}
	})
}

func TestTransactionResponsesAreErased(t *testing.T) {
	t.Parallel()
	c := newTxCentre(t)
	const user = "/user/lovelace"
	sent := fsmtest.Command(c.Operator, fsm.Transact, c.transaction(
		createStep(user), &pb.AddMemberRequest{Project: "/project/p0", Principal: user},
		&pb.PlaceClaimsRequest{Project: "/project/p0", Principal: user, Ids: []string{"vm"}, Items: []*pb.ClaimItem{{Resource: "/resource/hpc", Amount: 1}}},
		&pb.ReleaseClaimsRequest{Ids: []string{"vm"}},
		&pb.RemoveMemberRequest{Project: "/project/p0", Principal: user}, &pb.DisableRequest{Principal: user},
	))
	if first := c.Apply(sent)[0]; !strings.Contains(string(first.Body), user) {
		t.Fatalf("got %v, want a response that names the user", first)
	}
	var id uint64
	c.View(func(v *command.ReadView) { id = tree.RefTo(v, user).NodeID })
	fsmtest.Must(c.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: id})
	for range 20 {
		fsmtest.Must(c.Cluster, system.Tick, &statev1.TickRequest{})
	}
	res, err := fsmtest.Answer(t, fsm.Transact, c.Apply(sent)[0])
	if err != nil || strings.Contains(res.String(), user) {
		t.Errorf("the retry returned %v, %v; want the response without the user", res, err)
	}
}
