//go:build !quick

package clustertest

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// plainOperator returns an operator's connection to one node, which never retries.
func plainOperator(t *testing.T, cluster *servertest.Cluster, node string) pb.ClusterClient {
	t.Helper()
	pair, err := cluster.Authority().IssueOperator("operator", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return pb.NewClusterClient(wireTo(t, cluster, node, &pair))
}

// startLedByNode1 returns a cluster whose nodes all know that node1 leads.
func startLedByNode1(t *testing.T, nodes int) *servertest.Cluster {
	t.Helper()
	cluster := servertest.Start(t, servertest.Options{Nodes: nodes})
	c := cluster.Operator()
	seed(t, c, "/account/a")
	succeeds(t)(c.Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{Id: "node1"}))
	wantEqualHashes(t, c, nodes)
	return cluster
}

// wantServingWithout disconnects a node, and checks that the others neither count nor need it.
func wantServingWithout(t *testing.T, cluster *servertest.Cluster, gone string) {
	t.Helper()
	cluster.Cut(gone)
	others := slices.DeleteFunc(cluster.IDs(), func(id string) bool { return id == gone })
	c := cluster.Dial(others...)
	status, err := c.Cluster.Status(t.Context(), &pb.StatusRequest{})
	if err != nil || statusOf(status, gone).Suffrage == "voter" {
		t.Fatalf("got %v, %v, want a cluster without %s", status, err, gone)
	}
	succeeds(t)(pay(t.Context(), c, "after", "/account/a", "1.00"))
}

func TestRemovalOfTheLeaderHasFinished(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{2, 3} {
		for _, through := range []string{"node1", "node2"} {
			t.Run(fmt.Sprintf("%d nodes through %s", nodes, through), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					cluster := startLedByNode1(t, nodes)
					succeeds(t)(plainOperator(t, cluster, through).Leave(t.Context(), &pb.LeaveRequest{Id: "node1"}))
					wantServingWithout(t, cluster, "node1")
					<-cluster.Left("node1")
				})
			})
		}
	}
}

func TestRemovalCanBeRepeated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ok, ctx := succeeds(t), t.Context()
		cluster := startLedByNode1(t, 3)
		api := plainOperator(t, cluster, "node2")
		withID := metadata.AppendToOutgoingContext(ctx, "acquired-request-id", "removal")
		req := &pb.RemoveRequest{Id: "node1"}
		var header metadata.MD
		first, err := api.Remove(withID, req, grpc.Header(&header))
		ok(first, err)
		if got, want := header.Get("acquired-index")[0], strconv.FormatUint(first.Index, 10); got != want {
			t.Errorf("got index %s in the header, want %s", got, want)
		}
		cluster.StopNode("node1")
		if retried, err := api.Remove(withID, req); err != nil || retried.Index != first.Index {
			t.Errorf("a retry: got %v, %v, want %v", retried, err, first)
		}
		ok(api.Remove(ctx, req))
		ok(api.Leave(ctx, &pb.LeaveRequest{Id: "node1"}))

		ok(api.Admit(ctx, &pb.AdmitRequest{Id: "node1"}))
		cluster.StartNode("node1")
		waitFor(t, cluster.Dial("node2"), func(s *pb.StatusResponse) bool { return statusOf(s, "node1").Suffrage == "voter" })
		if _, err := api.Remove(withID, req); !errors.Is(fault.FromGRPC(err), fault.Conflict) {
			t.Errorf("a retry after the node has rejoined: got %v, want a conflict", err)
		}
		wantEqualHashes(t, cluster.Operator(), 3)
	})
}

func TestRemovalWithoutAQuorumFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startLedByNode1(t, 3)
		cluster.StopNode("node3")
		api := plainOperator(t, cluster, "node1")
		if _, err := api.Leave(t.Context(), &pb.LeaveRequest{Id: "node1"}); !errors.Is(fault.FromGRPC(err), fault.Conflict) {
			t.Errorf("without force: got %v, want a conflict", err)
		}
		req := &pb.RemoveRequest{Id: "node2", Force: true}
		if _, err := api.Remove(t.Context(), req); err == nil || fault.OutcomeOf(fault.FromGRPC(err)) != fault.Unknown {
			t.Fatalf("with force: got %v, want an unknown outcome", err)
		}
		cluster.StartNode("node3")
		succeeds(t)(cluster.Operator().Cluster.Remove(t.Context(), req))
		wantServingWithout(t, cluster, "node2")
	})
}

func TestRemovalsAtOnceLeaveAVoter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startLedByNode1(t, 2)
		left := make(chan string, 2)
		var calls sync.WaitGroup
		for _, id := range cluster.IDs() {
			c := cluster.Dial()
			calls.Go(func() {
				if _, err := c.Cluster.Leave(t.Context(), &pb.LeaveRequest{Id: id}); err == nil {
					left <- id
				}
			})
		}
		calls.Wait()
		if len(left) != 1 {
			t.Fatalf("%d nodes have left, want 1", len(left))
		}
		wantServingWithout(t, cluster, <-left)
	})
}

func TestTransferLeaderToACutOffLeaderFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startLedByNode1(t, 3)
		cluster.Cut("node2")
		cluster.Cut("node3")
		_, err := plainOperator(t, cluster, "node1").TransferLeader(t.Context(), &pb.TransferLeaderRequest{Id: "node1"})
		if !errors.Is(fault.FromGRPC(err), fault.Unavailable) {
			t.Errorf("got %v, want it unavailable", err)
		}
	})
}
