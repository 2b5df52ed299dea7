package worklimit_test

import (
	"bytes"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/erasure"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// TestErasureAfterEveryCommand erases the member after each scenario. Every command is in one, so this
// fails for a new command that stores its caller where an erasure does not reach.
func TestErasureAfterEveryCommand(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			w := newWorld(t, kv.NewMemory())
			w.skipExtreme = true
			s.run(w)
			mustAsk(w, erasure.Export, &pb.ExportPersonRequest{User: mia})
			for _, p := range mustAsk(w, project.Projects, &pb.ProjectsRequest{Member: mia, Limit: 1000}).Projects {
				prepare(w, operator, project.Change, &pb.ChangeProjectRequest{Path: p.Path, Manager: administrator.Principal})
			}
			prepare(w, operator, erasure.Erase, &pb.ErasePersonRequest{Id: w.nodeID(mia)})
			w.wait("the member is erased", 0)

			v := w.machine.View(command.Caller{})
			defer v.Close()
			for key, value := range v.Dump() {
				isSigned := bytes.HasPrefix(key, []byte("ledger/document\x00")) || bytes.HasPrefix(key, []byte("ledger/cheque\x00"))
				if !isSigned && (bytes.Contains(key, []byte(mia)) || bytes.Contains(value, []byte(mia))) {
					t.Fatalf("the row %q is %q: give its table a personal.Rule", key, value)
				}
			}
			books, err := ledger.Verify(v, func(*pb.VerifyResponse) error { return nil })
			findings := append(books.GetFindings(), mustAsk(w, billing.Verify, &pb.VerifyUsageRequest{}).Findings...)
			if err != nil || len(findings) > 0 {
				t.Errorf("verification: %q, %v", findings, err)
			}
		})
	}
}
