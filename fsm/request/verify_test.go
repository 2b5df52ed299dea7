package request_test

import (
	"fmt"
	"math"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
)

// The machine verifies its books when the test ends, and has to recognize these commands in the
// audit lines of their approvals.
func TestBooksVerifyAfterApprovedCommands(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		format  uint32
		archive bool
	}{{2, false}, {3, false}, {3, true}} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			w := newWorldAt(t, test.format)
			approve := func(m proto.Message) {
				t.Helper()
				fsmtest.Must(w.Operator, request.Approve, &pb.ApproveRequestRequest{Id: fsmtest.Must(w.clerk, request.Make, w.wish(m)).Id})
			}
			approve(&pb.CreateAssetRequest{Code: "EUR", Scale: 2})
			approve(&pb.OpenAccountRequest{Path: "/account/new", Asset: "EUR"})
			approve(&pb.ChangeAccountRequest{Path: "/account/new", Frozen: proto.Bool(true)})
			approve(&pb.CloseAccountRequest{Path: "/account/shop"})
			approve(&pb.ClosePeriodRequest{UntilUnixNanos: 1, Name: "a, request 1"})
			if !test.archive {
				return
			}
			batch, err := fsmtest.Ask(w.Operator, ledger.ExportAudit, &pb.ExportAuditRequest{UntilUnixNanos: math.MaxInt64})
			if err != nil {
				t.Fatal(err)
			}
			approve(&pb.DropAuditRequest{Through: &pb.AuditPosition{Lines: uint64(len(batch.Lines)), Hash: batch.Lines[len(batch.Lines)-1].Line.Hash}})
		})
	}
}
