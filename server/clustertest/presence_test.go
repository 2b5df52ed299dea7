//go:build !quick

package clustertest

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

// TestNodeAway: the log of the others has one line when a node goes and one when it
// is back, and no riddles meanwhile.
func TestNodeAway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var said logCounts
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			withHTTP(c)
			if c.Node == "node3" {
				return
			}
			servertest.ShortLog(c)
			c.Log = slog.New(said.count(c.Log.Handler()))
		}})
		c := cluster.Dial("node1", "node2")
		seed(t, c, "/account/a")
		if _, err := c.Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{Id: "node1"}); err != nil {
			t.Fatal(err)
		}
		wait(t, 5*time.Second)
		said.warned()
		raft := said.of("raft")
		cluster.Cut("node3")
		wait(t, 5*time.Second)
		for i := range 200 { // so that the log no longer has what node3 lacks
			if _, err := pay(t.Context(), c, fmt.Sprint("t", i), "/account/a", "1.00"); err != nil {
				t.Fatal(err)
			}
		}
		wait(t, 2*time.Minute)
		if got := said.of("node does not answer"); got != 2 {
			t.Errorf("%d lines say that the node does not answer, want one of each of the other two", got)
		}
		if got := said.warned(); len(got) != 2 {
			t.Errorf("warnings while a node was away for two minutes: %q, want only those that say it", got)
		}
		if got := metric(t, cluster, "node1", "acquired_member_answers", `member="node3"`); got != 0 {
			t.Errorf("the metric says that node3 answers: %v", got)
		}
		if got := metric(t, cluster, "node1", "acquired_member_lag_entries", `member="node3"`); got < 100 {
			t.Errorf("the metric says that node3 lacks %v entries, want more than 100", got)
		}
		cluster.Heal("node3")
		cluster.WaitReady("node3")
		wait(t, 2*time.Second)
		if got := said.of("node answers again"); got != 2 {
			t.Errorf("%d lines say that the node answers again, want one of each of the other two", got)
		}
		if got := said.of("raft") - raft; got != 0 {
			t.Errorf("raft itself said %d things of the node that was away", got)
		}
		if got := metric(t, cluster, "node1", "acquired_snapshots_sent_total"); got != 1 {
			t.Errorf("the metric says that %v states were sent, want 1", got)
		}
		if got := metric(t, cluster, "node1", "acquired_member_lag_entries", `member="node3"`); got > 1 {
			t.Errorf("the metric says that node3 lacks %v entries when it is back", got)
		}
	})
}

// TestWritesPassAHungNode: one follower that hangs does not hold up a client that
// prefers it, and the others go on.
func TestWritesPassAHungNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		all := cluster.Dial()
		seed(t, all, "/account/a")
		hung := followerOf(t, cluster, all)
		c := cluster.Dial(append([]string{hung}, cluster.IDs()...)...)
		for i, longest := range []time.Duration{200 * time.Millisecond, 800 * time.Millisecond, 200 * time.Millisecond} {
			if i == 1 {
				cluster.Deafen(hung)
			}
			begin := time.Now()
			if _, err := pay(t.Context(), c, fmt.Sprint("t", i), "/account/a", "1.00"); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(begin); took > longest {
				t.Errorf("write %d took %s, want at most %s; the node hangs from write 1 on", i, took, longest)
			}
		}
		cluster.Heal(hung)
		if got := credits(t, all, client.Latest, "/account/a"); got != "3.00" {
			t.Errorf("three writes of 1.00 come to %s", got)
		}
	})
}
