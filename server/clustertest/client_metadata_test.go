//go:build !quick

package clustertest

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/metadata"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

func TestBadMetadataIsNoOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		c, begin := cluster.Operator(), time.Now()
		for _, pairs := range [][]string{
			{"acquired-request-id", "größe"}, {"authorization", "Bearer " + theSecret + "\n"}, {"x user", "rosa"}, {"", "rosa"},
			{"baggage", strings.Repeat("x", 70<<10)}, {"trace-bin", strings.Repeat("x", 50<<10)},
			{"connection", "keep-alive"}, {"host", "one", "host", "other"},
		} {
			ctx := metadata.AppendToOutgoingContext(t.Context(), pairs...)
			errs := make(map[string]error)
			_, errs["read"] = c.Acl.Check(ctx, viewRoot)
			_, errs["write"] = c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "USD"})
			_, errs["stream"] = c.Acl.Watch(ctx, &pb.WatchRequest{})
			_, errs["pinned"] = pb.NewAclClient(c.Node(servertest.Address("node1"))).Check(ctx, viewRoot)
			for kind, err := range errs {
				if !errors.Is(err, fault.Invalid) || strings.Contains(err.Error(), theSecret) {
					t.Errorf("%s with %.30q: got %v, want it invalid, without the value", kind, pairs, err)
				}
			}
		}
		if _, err := client.Dial(t.Context(), cluster.Bearer(strings.Repeat("x", 70<<10))); !errors.Is(err, fault.Invalid) {
			t.Errorf("a client with a long token: got %v, want it invalid", err)
		}
		if waited := time.Since(begin); waited > 0 {
			t.Errorf("the client paused for %s between attempts", waited)
		}
		succeeds(t)(c.Acl.Check(metadata.AppendToOutgoingContext(t.Context(), "user-bin", "größe\n", "host", "one"), viewRoot))
	})
}
