//go:build !quick

package clustertest

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

// lostDisks is a cluster that stands still. One node was away during the last
// write, and others then lost their disks.
type lostDisks struct {
	*servertest.Cluster
	// has has the write and its disk, stale its disk alone, empty neither.
	has, stale string
	empty      []string
}

// loseDisks makes a cluster whose last write one node has not seen, and wipes so many
// of the others.
func loseDisks(t *testing.T, count int, configure func(*server.Config)) *lostDisks {
	t.Helper()
	cluster := servertest.Start(t, servertest.Options{Configure: configure})
	c := cluster.Dial()
	seed(t, c, "/account/a")
	l := &lostDisks{Cluster: cluster, stale: followerOf(t, cluster, c)}
	cluster.StopNode(l.stale)
	if _, err := pay(t.Context(), c, "t1", "/account/a", "1.00"); err != nil {
		t.Fatal(err)
	}
	wait(t, time.Second)
	for _, id := range cluster.IDs() {
		if id == l.stale {
			continue
		}
		cluster.StopNode(id)
		if len(l.empty) < count {
			cluster.Wipe(id)
			l.empty = append(l.empty, id)
		} else {
			l.has = id
		}
	}
	return l
}

// wantNoLeader lets a minute go by, in which none of the nodes may have a leader.
func (l *lostDisks) wantNoLeader(t *testing.T, ids ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, id := range ids {
		if l.Node(id).Ready(ctx) == nil {
			t.Fatalf("%s has a leader, and only %s has what was acknowledged", id, l.has)
		}
	}
}

// TestOneDiskLost: a node that lost its disk does not help to elect one that lacks
// what was acknowledged, and joins when the one that has it is there.
func TestOneDiskLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := loseDisks(t, 1, nil)
		l.StartNode(l.stale)
		l.StartNode(l.empty[0])
		l.wantNoLeader(t, l.stale, l.empty[0])
		l.StartNode(l.has)
		l.wantAllBack(t)
	})
}

// wantAllBack waits until all nodes are voters that have the write.
func (l *lostDisks) wantAllBack(t *testing.T) {
	t.Helper()
	c := l.Dial()
	for _, id := range l.IDs() {
		waitFor(t, c, func(s *pb.StatusResponse) bool {
			n := statusOf(s, id)
			return s.Leader != "" && n.Healthy && n.Suffrage == "voter" && n.Lag == 0
		})
		if got := credits(t, l.Dial(id), client.Latest, "/account/a"); got != "1.00" {
			t.Errorf("credits on %s are %s, want 1.00", id, got)
		}
	}
	wantEqualHashes(t, c, len(l.IDs()))
}

// beforeRaft calls do when a node logs that it has started: it then serves its ports, and starts Raft next.
type beforeRaft struct {
	slog.Handler
	do func()
}

func (h beforeRaft) WithAttrs(attrs []slog.Attr) slog.Handler {
	return beforeRaft{h.Handler.WithAttrs(attrs), h.do}
}

func (h beforeRaft) Handle(ctx context.Context, record slog.Record) error {
	if record.Message == "node started" {
		h.do()
	}
	return h.Handler.Handle(ctx, record)
}

// TestSlowStart: nodes that listen and do not run raft yet say that they have a log.
// The node without a disk must not take them for empty ones.
func TestSlowStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		// What happens while a node starts: it serves Hello and has not come to raft.
		meanwhile := make(map[string]func())
		pauses := 0
		l := loseDisks(t, 1, func(config *server.Config) {
			if do := meanwhile[config.Node]; do != nil {
				config.Log = slog.New(beforeRaft{config.Log.Handler(), func() { pauses++; do() }})
			}
		})
		meanwhile[l.stale] = func() { l.StartNode(l.has); l.StopNode(l.has) }
		meanwhile[l.has] = func() { l.StartNode(l.empty[0]); wait(t, 10*time.Second) }
		l.StartNode(l.stale)
		if pauses != 2 {
			t.Fatalf("%d nodes paused before Raft, want 2", pauses)
		}
		l.wantNoLeader(t, l.stale, l.empty[0])
		clear(meanwhile)
		l.StartNode(l.has)
		l.wantAllBack(t)
	})
}

// TestTwoDisksLost: with a majority of the disks gone, nothing is formed anew beside
// the node that has its log.
func TestTwoDisksLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := loseDisks(t, 2, nil)
		for _, id := range l.IDs() {
			l.StartNode(id)
		}
		l.wantNoLeader(t, l.IDs()...)
	})
}

// TestAloneOnceMore: who formed a cluster by itself, lost its disk when others had
// joined, and does so again, has no part in theirs: it forgot how it voted.
func TestAloneOnceMore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		all := []string{"node1", "node2", "node3"}
		asks := map[string][]string{"node1": {"node1"}, "node2": all, "node3": all}
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(config *server.Config) {
			config.InitialNodes = asks[config.Node]
		}})
		first := cluster.Dial("node1")
		seed(t, first, "/account/a")
		for _, id := range all[1:] {
			cluster.StartNode(id)
			waitFor(t, first, func(s *pb.StatusResponse) bool { return statusOf(s, id).Suffrage == "voter" })
		}
		if _, err := pay(t.Context(), first, "t1", "/account/a", "1.00"); err != nil {
			t.Fatal(err)
		}
		cluster.StopNode("node1")
		cluster.Wipe("node1")
		cluster.StartNode("node1")
		wait(t, time.Minute)
		others := cluster.Dial(all[1:]...)
		if leader := leaderOf(t, others); leader == "node1" {
			t.Error("node1 leads those whose log it has lost")
		}
		if _, err := pay(t.Context(), others, "t2", "/account/a", "1.00"); err != nil {
			t.Errorf("write without node1: %v", err)
		}
		cluster.StopNode("node1")
		cluster.Wipe("node1")
		asks["node1"] = all
		cluster.StartNode("node1")
		waitFor(t, others, func(s *pb.StatusResponse) bool {
			n := statusOf(s, "node1")
			return n.Healthy && n.Suffrage == "voter" && n.Lag == 0
		})
		if got := credits(t, cluster.Dial("node1"), client.Latest, "/account/a"); got != "2.00" {
			t.Errorf("credits on node1 are %s, want 2.00", got)
		}
		wantEqualHashes(t, others, 3)
	})
}

// TestNewClusterHasTheNewestFormat: nobody needs to upgrade what has no past.
func TestNewClusterHasTheNewestFormat(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		operator := servertest.Start(t, servertest.Options{}).Dial()
		waitFor(t, operator, func(s *pb.StatusResponse) bool { return s.Format == system.Format })
	})
}
