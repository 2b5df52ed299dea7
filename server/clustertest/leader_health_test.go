//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
	"acquired/server/transport/call"
)

const (
	serving    = healthpb.HealthCheckResponse_SERVING
	notServing = healthpb.HealthCheckResponse_NOT_SERVING
	// promptly is virtual time, far less than the half second between two periodic reports of health.
	promptly = 100 * time.Millisecond
)

func watchLeaderHealth(t *testing.T, ctx context.Context, conn *grpc.ClientConn) healthpb.Health_WatchClient {
	t.Helper()
	watch, err := healthpb.NewHealthClient(conn).Watch(ctx, &healthpb.HealthCheckRequest{Service: "leader"})
	if err != nil {
		t.Fatal(err)
	}
	return watch
}

func wantNextHealth(t *testing.T, watch healthpb.Health_WatchClient, want healthpb.HealthCheckResponse_ServingStatus) {
	t.Helper()
	if res, err := watch.Recv(); err != nil || res.Status != want {
		t.Fatalf("the watch reports %v, %v, want %s", res, err, want)
	}
}

// watchAllNodes returns the leader, and a watch of each node whose first status has been read.
func watchAllNodes(t *testing.T, cluster *servertest.Cluster) (string, map[string]healthpb.Health_WatchClient) {
	t.Helper()
	cluster.Make("/data/first")
	leader := leaderOf(t, cluster.Operator())
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	t.Cleanup(cancel)
	watches := make(map[string]healthpb.Health_WatchClient)
	for _, id := range cluster.IDs() {
		want := notServing
		if id == leader {
			want = serving
		}
		conn := wireTo(t, cluster, id, nil)
		res, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{Service: "leader"})
		if err != nil || res.Status != want {
			t.Fatalf("%s reports %v, %v while %s leads, want %s", id, res, err, leader, want)
		}
		watches[id] = watchLeaderHealth(t, ctx, conn)
		wantNextHealth(t, watches[id], want)
	}
	return leader, watches
}

func TestLeaderHealthFollowsAHandover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		leader, watches := watchAllNodes(t, cluster)
		for range 6 {
			next := followerOf(t, cluster, cluster.Operator())
			begin := time.Now()
			succeeds(t)(cluster.Operator().Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{Id: next}))
			handedOver := time.Now()
			wantNextHealth(t, watches[leader], notServing)
			wantNextHealth(t, watches[next], serving)
			if took := time.Since(handedOver); took > promptly {
				t.Errorf("the watches changed %s after a handover of %s, want at most %s", took, handedOver.Sub(begin), promptly)
			}
			leader = next
			wait(t, 1130*time.Millisecond) // the next handover meets another phase of the periodic report
		}
	})
}

func TestLeaderHealthEndsWithTheQuorum(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		leader, watches := watchAllNodes(t, cluster)
		for _, id := range cluster.IDs() {
			if id != leader {
				cluster.End(id)
			}
		}
		wantNextHealth(t, watches[leader], notServing)
		res, err := healthpb.NewHealthClient(wireTo(t, cluster, leader, nil)).Check(t.Context(), &healthpb.HealthCheckRequest{})
		if err != nil || res.Status != serving {
			t.Errorf("the node itself reports %v, %v without a quorum, want %s", res, err, serving)
		}
	})
}

func TestLeaderHealthWatchDoesNotDelayAStop(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			cluster := servertest.Start(t, servertest.Options{Nodes: nodes})
			leader, watches := watchAllNodes(t, cluster)
			begin := time.Now()
			cluster.StopNode(leader)
			if took := time.Since(begin); took > 2*time.Second {
				t.Errorf("the leader of %d nodes took %s to stop, want at most 2s", nodes, took)
			}
			wantNextHealth(t, watches[leader], notServing)
			if _, err := watches[leader].Recv(); !errors.Is(fault.FromGRPC(err), fault.Unavailable) {
				t.Errorf("the watch ends with %v, want unavailable", err)
			}
		})
	}
}

// Each client keeps a watch open at every node, and many clients may share an address.
func TestLeaderHealthWatchesLeaveRoomForOtherCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		cluster.Make("/data/first")
		var conn *grpc.ClientConn
		for i := range call.MaxHealthWatchesPerSource {
			if i%1000 == 0 { // a connection carries 1024 calls
				conn = wireTo(t, cluster, "node1", nil)
			}
			wantNextHealth(t, watchLeaderHealth(t, t.Context(), conn), serving)
		}
		succeeds(t)(healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{}))
		_, err := watchLeaderHealth(t, t.Context(), conn).Recv()
		wantBusy(t, fault.FromGRPC(err), "too many health watches are open")
	})
}
