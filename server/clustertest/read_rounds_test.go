//go:build !quick

package clustertest

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
	"acquired/server/transport/call"
)

// While the leader's responses are delayed, later reads ask again without waiting for them, up to a limit.
func TestRoundsOverlap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Configure: withHTTP})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		leader, follower := leaderOf(t, c), followerOf(t, cluster, c)
		ledger := onHost(t, cluster, follower)
		if _, err := readOnce(t, ledger, client.Latest); err != nil {
			t.Fatal(err)
		}
		// The other follower's probes would be counted too.
		for _, id := range cluster.IDs() {
			if id != leader && id != follower {
				cluster.Cut(id)
			}
		}
		rounds := func() float64 {
			synctest.Wait()
			return metric(t, cluster, leader, "acquired_call_seconds_count", `method="/acquired.state.v1.Peer/ReadIndex"`)
		}
		before := rounds()
		cluster.Deafen(follower)
		var reads sync.WaitGroup
		for range 20 {
			reads.Go(func() {
				if _, err := readOnce(t, ledger, client.Latest); err != nil {
					t.Error(err)
				}
			})
			wait(t, time.Millisecond)
		}
		if got := rounds() - before; got != 8 {
			t.Errorf("got %v rounds in flight, want 8", got)
		}
		cluster.Heal(follower)
		reads.Wait()
	})
}

// A node's open stream must stop counting towards a quorum when the node leaves.
func TestOpenStreamEndsWithMembership(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		c := cluster.Dial()
		leader, gone := leaderOf(t, c), followerOf(t, cluster, c)
		stream, err := statev1.NewPeerClient(speakAs(t, cluster, gone, leader)).ConfirmTermStream(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		ask := func() (uint64, error) {
			_ = stream.Send(&statev1.ConfirmTermRequest{}) // Recv reports any error
			res, err := stream.Recv()
			return res.GetTerm(), fault.FromGRPC(err)
		}
		if got, err := ask(); got != termOf(t, c) || err != nil {
			t.Fatalf("a member got term %d, %v; want %d", got, err, termOf(t, c))
		}
		succeeds(t)(c.Cluster.Leave(t.Context(), &pb.LeaveRequest{Id: gone}))
		<-cluster.Left(gone)
		want := answer{fault.Unavailable, "is not a member"}
		if _, err := ask(); !want.is(err) {
			t.Errorf("a former member got %v, want %v", err, want)
		}
	})
}

func TestOpenStreamsDoNotDelayAStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		for _, id := range cluster.IDs() {
			if _, err := readOnce(t, onHost(t, cluster, id), client.Latest); err != nil {
				t.Fatal(err)
			}
		}
		leader := leaderOf(t, c)
		stream, err := statev1.NewPeerClient(speakAs(t, cluster, followerOf(t, cluster, c), leader)).ReadIndexStream(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		if err := cluster.Node(leader).Stop(ctx); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("the leader took %v of virtual time to stop, want it not to wait for idle streams", took)
		}
		if _, err := stream.Recv(); !call.IsLeaderChange(fault.FromGRPC(err)) {
			t.Errorf("the stream ended with %v, want an error for which a follower holds its reads", err)
		}
	})
}
