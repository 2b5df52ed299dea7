package auditcopy

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
)

func wantText(t *testing.T, got fmt.Stringer, want string) {
	t.Helper()
	if !strings.Contains(got.String(), want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}

func TestFollowerWaitsForItsRole(t *testing.T) {
	t.Parallel()
	c, logs := newCentre(t), newCollector(t)
	c.auditor = c.Principal("/workload/logs")
	role := c.Annotate("/workload/logs", fsmtest.AppliedRole("/role/auditor"))
	must(0, logs.catchUp(c))
	c.Unannotate("/workload/logs", "applied-role", role.Unique)
	c.Leaf("/role/meanwhile")
	must(0, logs.catchUp(c))
	wantText(t, &logs.warnings, "you no longer have Audit")

	c.Annotate("/workload/logs", fsmtest.AppliedRole("/role/auditor"))
	must(0, logs.catchUp(c))
	wantText(t, &logs.output, "/role/meanwhile")
	for i, text := range logs.lines() {
		if got := must(parseLine([]byte(text))).Number; got != uint64(i+1) {
			t.Fatalf("line %d has the number %d", i+1, got)
		}
	}
}

func TestFollowerNoticesAnotherHistory(t *testing.T) {
	t.Parallel()
	c, rewritten, logs := newCentre(t), newCentre(t), newCollector(t)
	c.pay(c.Operator, 1, "true")
	must(0, logs.catchUp(c))
	printed := logs.output.Len()
	for _, length := range []string{"shorter", "as long", "longer"} {
		if err := logs.catchUp(rewritten); !errors.Is(err, errRewritten) || logs.output.Len() != printed {
			t.Errorf("with a log that is %s: got %v and %d more bytes, want only an error", length, err, logs.output.Len()-printed)
		}
		rewritten.pay(rewritten.Operator, 1, "false")
	}
}

func TestFollowerNamesArchivedLines(t *testing.T) {
	t.Parallel()
	c, logs := newCentre(t), newCollector(t)
	must(0, logs.catchUp(c))
	had := len(logs.lines())
	c.pay(c.Operator, 1, "")
	c.pay(c.Operator, 1, "")
	batch := must(fsmtest.Ask(c.Operator, ledger.ExportAudit, &pb.ExportAuditRequest{UntilUnixNanos: math.MaxInt64}))
	last := batch.Lines[len(batch.Lines)-1].Line
	fsmtest.Must(c.Operator, ledger.DropAudit, &pb.DropAuditRequest{Through: &pb.AuditPosition{Lines: last.Number, Hash: last.Hash}})
	c.pay(c.Operator, 2, "")
	must(0, logs.catchUp(c))
	wantText(t, &logs.warnings, fmt.Sprintf("your copy lacks lines %d to %d", had+1, had+2))

	report := must(Verify([]string{writeCopy(t, logs.lines()[had:])}, last.Number+1))
	if got := report.Balances[1].Balance; got != "12.50" {
		t.Errorf("the balance in a copy of the rest: got %s, want 12.50", got)
	}
}

func TestFollowerNamesLinesThatARestoreDropped(t *testing.T) {
	t.Parallel()
	c, logs := newCentre(t), newCollector(t)
	backup := c.Save()
	must(0, logs.catchUp(c))
	had := len(logs.lines())
	c.pay(c.Operator, 1, "")
	c.pay(c.Operator, 1, "")
	c.Restore(backup)
	must(0, logs.catchUp(c))
	wantText(t, &logs.warnings, fmt.Sprintf("your copy lacks lines %d to %d", had+1, had+2))
}
