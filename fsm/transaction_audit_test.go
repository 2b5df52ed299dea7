package fsm_test

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/audit"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// addVault opens an account from which the clerk may not spend. It returns two steps that each allow that.
func (c *txCentre) addVault() (grantRole, removeClause *pb.ChangeRequest) {
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/vault", Asset: "USD"})
	fsmtest.Must(c.Operator, ledger.Transfer, transferStep("fill", "/account/bank", "/account/vault", "10"))
	c.Principal("/user/treasurer", "/role/treasurer")
	c.Clause("/account/vault", command.Spend, "/role/treasurer")
	grant := &pb.Annotate{Path: "/user/clerk", Annotation: fsmtest.AppliedRole("/role/treasurer")}
	remove := &pb.Unannotate{Path: "/account/vault", Tag: "clause", IfVersion: tree.AnyVersion}
	c.View(func(v *command.ReadView) { remove.Unique = tree.Clauses(v, "/account/vault")[0].Unique })
	return &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Annotate{Annotate: grant}}}},
		&pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Unannotate{Unannotate: remove}}}}
}

func TestTransactionThatIsUndoneIsAudited(t *testing.T) {
	t.Parallel()
	c := newTxCentre(t)
	grantRole, removeClause := c.addVault()
	type steps = []proto.Message
	ada := createStep("/user/ada")
	onboard := steps{
		ada, staffStep("/user/ada"),
		&pb.CreateProjectRequest{Path: "/project/new", Manager: "/user/clerk"},
		&pb.CreateProjectRequest{Path: "/project/p0/sub", Manager: "/user/clerk"},
		&pb.AddMemberRequest{Project: "/project/new", Principal: "/user/ada"},
		&pb.AddMemberRequest{Project: "/project/p0", Principal: "/user/boss"},
		&pb.SetPayerRequest{Project: "/project/p0", Accounts: []string{"/account/bank"}, Resources: []string{"/resource"}},
		&pb.GrantAllocationRequest{Project: "/project/p0", Amount: "5", Source: "/account/bank", EndUnixNanos: c.Position().Time + 30*calendar.Day},
		&pb.OpenAccountRequest{Path: "/account/ada", Asset: "USD"}, transferStep("fund", "/account/bank", "/account/ada", "5"),
	}
	spend, overspend := transferStep("a", "/account/vault", "/account/bank", "1"), transferStep("b", "/account/vault", "/account/bank", "99")
	lostJob := &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: "/queue/none", Command: []string{"true"}}}}
	for _, test := range []struct {
		name          string
		dryRun        bool
		steps         steps
		refusal       fault.Kind
		line, details string
	}{
		{"onboarding", true, onboard, "", "", ""},
		{"no funds", true, append(onboard, transferStep("c", "/account/ada", "/account/bank", "6")), fault.Insufficient, "", ""},
		{"unused role", true, steps{ada, grantRole}, "", "", ""},
		{"denied", true, steps{ada, spend}, fault.Denied, "ledger.transfer denied", "dry run"},
		{"own role", true, steps{grantRole, ada, spend}, "", "batch.transact denied", "/role/treasurer"},
		{"own role, no funds", true, steps{grantRole, overspend}, fault.Insufficient, "ledger.transfer insufficient", "/role/treasurer"},
		{"clause", true, steps{removeClause, spend}, "", "batch.transact denied", "step 1 (ledger.transfer)"},
		{"real, own role", false, steps{grantRole, overspend}, fault.Insufficient, "ledger.transfer insufficient", "/role/treasurer"},
		{"real", false, steps{ada, lostJob}, fault.NotFound, "job.submit " + string(fault.NotFound), "step 0 (acl.change)"},
		{"real, routine", false, steps{lostJob}, fault.NotFound, "", ""},
	} {
		req, before := c.transaction(test.steps...), c.Hash()
		req.DryRun = test.dryRun
		sent := fsmtest.Command(c.clerk, fsm.Transact, req)
		err := c.Apply(sent)[0].Err
		if (err != nil || test.refusal != "") && fault.KindOf(err) != test.refusal || c.Hash() != before {
			t.Errorf("%s: got %v, want the refusal %q and no change", test.name, err, test.refusal)
		}
		lines, details := c.auditOf(sent.RequestId)
		if strings.Join(lines, ", ") != test.line || !strings.Contains(details, test.details) {
			t.Errorf("%s: got the lines %q with %q, want %q with %q", test.name, lines, details, test.line, test.details)
		}
	}
}

func TestTransactionThatUsesItsOwnGrantOrMoveIsAudited(t *testing.T) {
	t.Parallel()
	c := newTxCentre(t)
	c.Leaf("/data/from/set")
	c.Directory("/data/to")
	for _, o := range []command.Operation{command.Write, command.Admin} {
		c.Clause("/data", o)
	}
	move := func(m *pb.MoveNode) *pb.ChangeRequest {
		return &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Move{Move: m}}}}
	}
	grant := func(p string) *pb.GrantPermissionRequest {
		return &pb.GrantPermissionRequest{Path: p, Operations: []string{"Read"}, To: []string{"/user/clerk"}}
	}
	for _, test := range []struct {
		name      string
		steps     []proto.Message
		isAudited bool
	}{
		{"a grant", []proto.Message{grant("/data/from")}, true},
		{"a grant on a new node", []proto.Message{createStep("/data/new"), grant("/data/new")}, false},
		{"a move", []proto.Message{move(&pb.MoveNode{Path: "/data/from/set", Parent: "/data/to", Name: "set"})}, true},
		{"a rename", []proto.Message{move(&pb.MoveNode{Path: "/data/from", Name: "source"})}, false},
	} {
		req := c.transaction(append(test.steps, createStep("/user/ada"))...)
		req.DryRun = true
		sent := fsmtest.Command(c.clerk, fsm.Transact, req)
		if err := c.Apply(sent)[0].Err; err != nil {
			t.Fatalf("%s: %v", test.name, err)
		}
		if lines, _ := c.auditOf(sent.RequestId); (len(lines) > 0) != test.isAudited {
			t.Errorf("%s: got the lines %q, want some: %t", test.name, lines, test.isAudited)
		}
	}
}

// auditOf returns the command and refusal of each line of a request, and all their details.
func (c *txCentre) auditOf(requestID string) (lines []string, details string) {
	c.View(func(v *command.ReadView) {
		for line := range audit.Lines.All(v) {
			if line.Request == requestID {
				lines = append(lines, strings.TrimSpace(line.Command+" "+line.Kind))
				details += line.Details
			}
		}
	})
	return lines, details
}
