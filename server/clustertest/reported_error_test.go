//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// Whichever node the last attempt goes to, the caller must learn what the running node said.
func TestLostQuorumIsReportedInsteadOfADialError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 3})
		c := cluster.Operator()
		seed(t, c, "/account/a")
		cluster.StopNode("node2")
		cluster.StopNode("node3")
		wait(t, time.Minute)
		writes := map[string]func(context.Context) error{
			"batched": func(ctx context.Context) error {
				_, err := pay(ctx, c, "t1", "/account/a", "1")
				return err
			},
			"unbatched": func(ctx context.Context) error {
				_, err := c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "EUR"})
				return err
			},
		}
		for name, write := range writes {
			for timeout := 10 * time.Second; timeout < 15*time.Second; timeout += 500 * time.Millisecond {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				err := write(ctx)
				cancel()
				if !errors.Is(err, fault.Unavailable) || !strings.Contains(err.Error(), "has no leader") {
					t.Errorf("%s write with a timeout of %s: got %v, want that the cluster has no leader", name, timeout, err)
				}
			}
		}
	})
}

func TestUnknownCommandIsRecognizedByDetail(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := servertest.Start(t, servertest.Options{Nodes: 1}).Operator()
		batch := &pb.BatchRequest{Calls: []*pb.BatchCall{{Command: "ledger.mint", RequestId: "r"}}}
		res, err := pb.NewBatchClient(c.Node(servertest.Address("node1"))).Execute(t.Context(), batch)
		if err != nil {
			t.Fatal(err)
		}
		refusal := res.Answers[0].Fault
		withoutText := &fault.Fault{Kind: fault.Kind(refusal.GetKind()), Details: refusal.GetDetails()}
		if !fault.IsOlderRelease(withoutText) {
			t.Errorf("%#v is not recognized", withoutText)
		}
	})
}
