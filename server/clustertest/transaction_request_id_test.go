//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"acquired/client"
	"acquired/fsm"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// A lossyConn can lose the answer to a call that the cluster has run.
type lossyConn struct {
	grpc.ClientConnInterface
	losesAnswers bool
}

func (c *lossyConn) Invoke(ctx context.Context, method string, req, res any, options ...grpc.CallOption) error {
	err := c.ClientConnInterface.Invoke(ctx, method, req, res, options...)
	if c.losesAnswers {
		return fault.Unserved(fault.Unknown, "the answer was lost")
	}
	return err
}

// TestTransactionWithANewRequestID commits a grant, which has no permanent id, from an account that starts
// empty. The step has the request id "a".
func TestTransactionWithANewRequestID(t *testing.T) {
	t.Parallel()
	// An action is "commit ID RESULT", "dry-run ID RESULT", "fund", "lose" (the next answer), "wait" or
	// "add ID" (a step). The id "-" is none.
	scripts := map[string]struct {
		actions string
		grants  int
	}{
		"after a refusal":         {"commit a insufficient, fund, commit a insufficient, commit b ok", 1},
		"after two refusals":      {"commit a insufficient, commit b insufficient, fund, commit c ok", 1},
		"before any refusal":      {"fund, commit b invalid, commit b invalid, commit a ok", 1},
		"after a success":         {"fund, fund, commit a ok, commit b invalid, commit a ok", 1},
		"after a second attempt":  {"commit a insufficient, fund, fund, commit b ok, commit a invalid, commit c invalid, commit b ok", 1},
		"without an id":           {"commit a insufficient, fund, fund, commit - ok, commit - invalid, commit a invalid, commit b invalid", 1},
		"a late repeat":           {"fund, commit a ok, wait, commit a insufficient, fund, commit b invalid", 1},
		"a lost success":          {"fund, fund, lose, commit a unavailable, commit b invalid, commit a ok", 1},
		"a lost refusal":          {"lose, commit a unavailable, fund, commit b invalid, commit a insufficient, commit b ok", 1},
		"a lost second attempt":   {"commit a insufficient, fund, fund, lose, commit b unavailable, commit a invalid, commit c invalid, commit b ok", 1},
		"a refused dry run":       {"dry-run a insufficient, fund, commit b invalid, commit a ok", 1},
		"a dry run in between":    {"commit a insufficient, fund, dry-run b ok, commit c ok", 1},
		"a dry run after success": {"fund, commit a ok, dry-run b insufficient, fund, commit b invalid", 1},
		"a new id that is taken":  {"commit a insufficient, fund, commit taken conflict, commit b ok", 1},
		"a step that is added":    {"commit a insufficient, fund, fund, add b, commit c invalid, commit b ok", 2},
	}
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ok, ctx := succeeds(t), t.Context()
				cluster := servertest.Start(t, servertest.Options{Nodes: 1})
				cluster.Make("/user/pat")
				c := cluster.Operator()
				withID := func(id string) context.Context {
					if id == "-" {
						return ctx
					}
					return client.WithRequestID(ctx, id)
				}
				ok(c.Ledger.CreateAsset(withID("taken"), &pb.CreateAssetRequest{Code: "EUR", Scale: 2}))
				ok(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/bank", Asset: "EUR", Overdraft: "unlimited"}))
				ok(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/pool", Asset: "EUR"}))
				ok(c.Project.Create(ctx, &pb.CreateProjectRequest{Path: "/project/lhc", Manager: "/user/pat"}))
				grant := &pb.GrantAllocationRequest{
					Project: "/project/lhc", Source: "/account/pool", Amount: "5", Renews: "none", EndUnixNanos: time.Now().AddDate(1, 0, 0).UnixNano(),
				}
				conn := &lossyConn{ClientConnInterface: c}
				tx := client.NewTransaction(conn)
				tx.Allocation.Grant(withID("a"), grant)
				for i, action := range strings.Split(script.actions, ", ") {
					switch words := strings.Fields(action); words[0] {
					case "fund":
						transfer := &pb.Transfer{Id: fmt.Sprint("fund-", i), Debit: "/account/bank", Credit: "/account/pool", Amount: "5"}
						ok(c.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}}))
					case "lose":
						conn.losesAnswers = true
					case "wait":
						time.Sleep(fsm.AnswerAge + time.Minute) // of virtual time
						cluster.Make("/user/late")              // an entry, which drops the old answers
					case "add":
						tx.Allocation.Grant(withID(words[1]), grant)
					default:
						send := tx.Commit
						if words[0] == "dry-run" {
							send = tx.DryRun
						}
						err := send(withID(words[1]))
						conn.losesAnswers = false
						if want := words[2]; want == "ok" && err != nil || want != "ok" && !errors.Is(err, fault.Kind(want)) {
							t.Fatalf("action %d, %s: got %v", i, action, err)
						}
					}
				}
				list, err := c.Allocation.List(ctx, &pb.ListAllocationsRequest{Project: "/project/lhc"})
				if len(list.GetAllocations()) != script.grants {
					t.Errorf("got %v and %v, want %d allocations", list, err, script.grants)
				}
			})
		})
	}
}
