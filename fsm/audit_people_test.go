package fsm_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm"
	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/erasure"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func (c *auditedCentre) idOf(p path.Path) (id uint64) {
	c.View(func(v *command.ReadView) { id = tree.RefTo(v, p).NodeID })
	return id
}

func (c *auditedCentre) payWithText(by *fsmtest.Client, id, description string) {
	fsmtest.Must(by, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{
		{Id: id, Debit: "/account/a", Credit: "/account/b", Amount: "100", Description: description},
	}})
}

// erase erases people at the same time.
func (c *auditedCentre) erase(t *testing.T, ids ...uint64) {
	t.Helper()
	var commands []*statev1.Command
	for _, id := range ids {
		commands = append(commands, fsmtest.Command(c.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: id}))
	}
	for _, result := range c.Apply(commands...) {
		if result.Err != nil {
			t.Fatal(result.Err)
		}
	}
	for isDue := true; isDue; {
		c.Apply()
		c.View(func(v *command.ReadView) {
			due, ok := fsm.Due(v)
			isDue = ok && due <= v.Time
		})
	}
}

func TestAuditSearchMarksEarlierHolders(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	c.Clause("/account", command.Spend)
	c.payWithText(c.rosa, "first", "")
	c.Remove("/user/rosa")
	c.payWithText(c.Principal("/user/rosa"), "second", "")

	var got []string
	for _, l := range auditOf(t, c.auditor, &pb.AuditRequest{Principal: "/user/rosa"}) {
		got = append(got, l.What+";"+l.PrincipalNow)
		if l.Credential == "" {
			t.Errorf("the line %v names no credential", l)
		}
	}
	if want := []string{"transfer first;/user/rosa (removed)", "transfer second;"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The machine also verifies the books and the chain when a test ends.
func TestErasureLeavesFactsAndNamesakes(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	c.Clause("/account", command.Spend)
	admin := c.Principal("/user/admin", "/role/admin")
	c.Annotate("/user/admin", &pb.Annotation{Tag: "display-name", Content: &pb.Annotation_Text{Text: "amount 100"}})
	c.payWithText(admin, "first", "to /user/rosa from admin-laptop at 192.0.2.7")
	fsmtest.Must(c.Cluster, identity.RecordLogin, &statev1.RecordLoginRequest{Principal: "/user/admin", Failure: "wrong password", Source: "192.0.2.8"})
	adminID, rosaID := c.idOf("/user/admin"), c.idOf("/user/rosa")
	c.Remove("/user/rosa")
	c.payWithText(c.Principal("/user/rosa"), "second", "to /user/rosa")
	before := auditOf(t, c.auditor, &pb.AuditRequest{})
	c.erase(t, adminID, rosaID)

	aliases := strings.NewReplacer(fmt.Sprint("person-", adminID), "A", fmt.Sprint("person-", rosaID), "R")
	var got []string
	for i, l := range auditOf(t, c.auditor, &pb.AuditRequest{})[:len(before)] {
		if l.Hash != before[i].Hash {
			t.Errorf("line %d has another hash", l.Number)
		}
		if l.Command == identity.RecordLogin.Name {
			got = append(got, aliases.Replace(l.What))
		}
		if l.Entries > 0 || strings.HasPrefix(l.Details, "add role /role/admin") {
			got = append(got, aliases.Replace(l.Principal+" "+l.Details))
		}
	}
	want := []string{
		"/user/operator add role /role/admin of /user/A",
		`/user/A first: debit /account/a, credit /account/b, amount 100, description "to /user/R from A at 192.0.2.7"`,
		"failed login of /user/A from A",
		`/user/rosa second: debit /account/a, credit /account/b, amount 100, description "to /user/rosa"`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	recorded, err := fsmtest.Ask(c.auditor, ledger.Audit, &pb.AuditRequest{Erasures: true})
	if err != nil || len(recorded.Chain.Proofs) < 2 {
		t.Errorf("the lines of the erasures: got %v and %v", recorded, err)
	}

	// The books still verify once those lines are archived, here by the command line of format 4.
	batch, err := fsmtest.Ask(c.Operator, ledger.ExportAudit, &pb.ExportAuditRequest{UntilUnixNanos: math.MaxInt64})
	if err != nil {
		t.Fatal(err)
	}
	older := &pb.ExportAuditResponse{After: batch.After, Lines: slices.Clone(batch.Lines)}
	audit.Rechain(older, 4)
	through := &pb.AuditPosition{}
	for _, x := range older.Lines {
		if x.Salts != nil || !audit.Follows(x, through.Hash) {
			t.Fatalf("an older client cannot verify %v", x)
		}
		through = &pb.AuditPosition{Lines: through.Lines + 1, Hash: x.Line.Hash}
	}
	fsmtest.Must(c.Operator, ledger.DropAudit, &pb.DropAuditRequest{Through: through})
}
