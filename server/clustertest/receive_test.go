//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

// TestLeaderFreezesWhileItSendsAState: the node that gets it is needed for the
// election of another.
func TestLeaderFreezesWhileItSendsAState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var w ways
		cluster, _, leader, follower := lagging(t, &w)
		thaw := w.freeze(cluster, leader)
		w.slow(follower, 0) // another leader sends it the state first
		var others []string
		for _, id := range cluster.IDs() {
			if id != leader {
				others = append(others, id)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		c, begin := cluster.Dial(others...), time.Now()
		if _, err := pay(ctx, c, "meanwhile", "/account/a", "1.00"); err != nil {
			t.Errorf("a write after the leader froze: %v", err)
		}
		t.Log("written after", time.Since(begin))
		thaw()
		wantEqualHashes(t, c, 3)
	})
}

// TestStopDuringATransfer stops the node that gets a state, and then the one that
// sends it.
func TestStopDuringATransfer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var w ways
		cluster, c, leader, follower := lagging(t, &w)
		for _, id := range []string{follower, leader} {
			for !receives(t, cluster, follower) {
				wait(t, 100*time.Millisecond)
			}
			begin := time.Now()
			cluster.StopNode(id)
			if took := time.Since(begin); took > 5*time.Second {
				t.Errorf("%s took %s to stop, want 5 s at most", id, took)
			}
			cluster.StartNode(id)
		}
		w.slow(follower, 0)
		cluster.WaitReady(leader)
		wantEqualHashes(t, c, 3)
	})
}

// TestOwnSnapshotOfAReplacedState: what a node notes of the log belongs to the
// state that it had when it began.
func TestOwnSnapshotOfAReplacedState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var w ways
		cluster, c, _, follower := lagging(t, &w)
		node := cluster.Node(follower)
		late, early := inside(node).BeginSnapshot(), inside(node).BeginSnapshot()
		if err := early.Persist(); err != nil {
			t.Fatal(err)
		}
		w.slow(follower, 0)
		wait(t, 20*time.Second)
		if !receives(t, cluster, follower) {
			t.Error("the state was replaced while raft cut the log by it")
		}
		early.Release()
		waitFor(t, c, func(s *pb.StatusResponse) bool {
			return statusOf(s, follower).Healthy && statusOf(s, follower).Lag == 0
		})
		if err := late.Persist(); err == nil {
			t.Error("a snapshot of the state before was noted for the new one")
		}
		late.Release()
		restart(t, cluster, c, follower)
		wantEqualHashes(t, c, 3)
	})
}

// TestLateState: a state that comes after the entries that follow it takes nothing
// back, and the node goes on. A node that no longer leads sends none.
func TestLateState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		leader, follower := cluster.Node(leaderOf(t, c)), followerOf(t, cluster, c)
		own := inside(leader).BeginSnapshot()
		if err := own.Persist(); err != nil {
			t.Fatal(err)
		}
		own.Release()
		send, err := inside(leader).HoldSnapshot()
		if err != nil {
			t.Fatal(err)
		}
		for i := range 3 {
			if _, err := pay(t.Context(), c, fmt.Sprint("before", i), "/account/a", "1.00"); err != nil {
				t.Fatal(err)
			}
		}
		wantEqualHashes(t, c, 3)
		if err := send(follower); err != nil {
			t.Errorf("a late state: %v", err)
		}
		if got := credits(t, cluster.Dial(follower), client.Latest, "/account/a"); got != "3.00" {
			t.Errorf("credits after a late state are %s, want 3.00", got)
		}
		if send, err = inside(leader).HoldSnapshot(); err != nil {
			t.Fatal(err)
		}
		if err := inside(leader).Transfer(t.Context(), follower); err != nil {
			t.Fatal(err)
		}
		if _, err := pay(t.Context(), c, "after", "/account/a", "1.00"); err != nil {
			t.Fatal(err)
		}
		wantEqualHashes(t, c, 3)
		if err := send(follower); !errors.Is(err, raft.ErrLeadershipLost) {
			t.Errorf("a former leader sends its state: %v, want %v", err, raft.ErrLeadershipLost)
		}
	})
}

// TestJoinUnderLoad: a node that gets a state also gets what was written while
// it was sent.
func TestJoinUnderLoad(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var w ways
		cluster := servertest.Start(t, servertest.Options{Configure: w.configure(servertest.ShortLog)})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		bulk(t, c, 2000)
		wiped := followerOf(t, cluster, c)
		cluster.StopNode(wiped)
		cluster.Wipe(wiped)
		w.slow(wiped, 50_000)
		stop := writeOn(t, c, 25*time.Millisecond)
		cluster.StartNode(wiped)
		begin := time.Now()
		waitFor(t, c, func(s *pb.StatusResponse) bool {
			n := statusOf(s, wiped)
			return n.Suffrage == "voter" && n.Applied > 0
		})
		t.Logf("a voter after %s and %d writes", time.Since(begin), stop())
		wantEqualHashes(t, c, 3)
	})
}

// writeOn writes at intervals, until it is told to stop and says how often.
func writeOn(t *testing.T, c *client.Client, interval time.Duration) (stop func() int) {
	ctx, cancel := context.WithCancel(t.Context())
	written := make(chan int)
	go func() {
		count := 0
		for ctx.Err() == nil {
			if _, err := pay(ctx, c, fmt.Sprint("on", count), "/account/a", "0.01"); err == nil {
				count++
			}
			select {
			case <-ctx.Done():
			case <-time.After(interval):
			}
		}
		written <- count
	}()
	return func() int { cancel(); return <-written }
}

// TestLargeEntriesOnASlowWay: 4 MB in 16 entries, of which a quarter of a megabyte
// arrives in a second.
func TestLargeEntriesOnASlowWay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var w ways
		cluster := servertest.Start(t, servertest.Options{Configure: w.configure(nil)})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		follower := followerOf(t, cluster, c)
		cluster.Cut(follower)
		for i := range 16 {
			largeEntry(cluster, fmt.Sprint("/user/", i))
		}
		w.slow(follower, 250_000)
		cluster.Heal(follower)
		waitFor(t, c, func(s *pb.StatusResponse) bool {
			return statusOf(s, follower).Healthy && statusOf(s, follower).Lag == 0
		})
		wantEqualHashes(t, c, 3)
	})
}

// TestHungSuccessor: a node that hangs is offered the leadership once, and the
// leader writes on.
func TestHungSuccessor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		leader, hung := leaderOf(t, c), followerOf(t, cluster, c)
		cluster.Deafen(hung)
		for i := range 3 {
			if _, err := pay(t.Context(), c, fmt.Sprint("t", i), "/account/a", "1.00"); err != nil {
				t.Fatal(err)
			}
			if err := inside(cluster.Node(leader)).Transfer(t.Context(), hung); err == nil {
				t.Error("a node that hangs took the leadership")
			}
		}
		if _, err := pay(t.Context(), c, "after", "/account/a", "1.00"); err != nil {
			t.Error(err)
		}
		if err := inside(cluster.Node(leader)).Transfer(t.Context(), ""); err != nil {
			t.Errorf("transfer to the node that answers: %v", err)
		}
		if now := leaderOf(t, c); now == leader || now == hung {
			t.Errorf("%s leads; %s did, and %s hung", now, leader, hung)
		}
		cluster.Heal(hung) // which may want an election
		wantEqualHashes(t, c, 3)
	})
}

// TestStuckLeaderEnds: raft refuses all writes of a leader in which a transfer
// never ended. The node ends, and another leads.
func TestStuckLeaderEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan string, 3)
		cluster := servertest.Start(t, servertest.Options{Configure: func(config *server.Config) {
			id := config.Node
			config.Fatal = func(error) { ended <- id }
		}})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		stuck := followerOf(t, cluster, c)
		inside(cluster.Node(stuck)).StickTransfer()
		if _, err := c.Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{Id: stuck}); err == nil {
			t.Error("a transfer to a node that cannot write has succeeded")
		}
		select {
		case id := <-ended:
			if id != stuck {
				t.Errorf("%s ended, want %s", id, stuck)
			}
		case <-time.After(time.Minute):
			t.Fatal("a leader that cannot write leads on")
		}
		cluster.StopNode(stuck)
		if _, err := pay(t.Context(), c, "after", "/account/a", "1.00"); err != nil {
			t.Error(err)
		}
	})
}
