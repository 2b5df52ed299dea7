//go:build !quick

package clustertest

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

// clocks are how far the clocks of machines are ahead, by node.
type clocks map[string]*atomic.Int64

// startWithClocks starts a cluster whose nodes have a clock each.
func startWithClocks(t *testing.T, nodes int) (*servertest.Cluster, clocks) {
	t.Helper()
	all := clocks{"node1": new(atomic.Int64), "node2": new(atomic.Int64), "node3": new(atomic.Int64)}
	return servertest.Start(t, servertest.Options{Nodes: nodes, Configure: func(config *server.Config) {
		ahead := all[config.Node]
		config.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	}}), all
}

func (c clocks) set(node string, ahead time.Duration) { c[node].Store(int64(ahead)) }

// seedHolds makes accounts, and something in them to hold.
func seedHolds(t *testing.T, c *client.Client) {
	t.Helper()
	seed(t, c, "/account/a")
	if _, err := pay(t.Context(), c, "first", "/account/a", "10"); err != nil {
		t.Fatal(err)
	}
}

// placeHold reserves an amount for a while.
func placeHold(t *testing.T, c *client.Client, id string, lifetime time.Duration) {
	t.Helper()
	_, err := c.Ledger.Op(t.Context(), &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{
		Id: id, Debit: "/account/a", Credit: "/account/bank", Amount: "1", LifetimeSeconds: uint64(lifetime / time.Second),
	}}}}})
	if err != nil {
		t.Fatalf("place hold %s: %v", id, err)
	}
}

func wantHold(t *testing.T, c *client.Client, id, state string) {
	t.Helper()
	hold, err := c.Ledger.Hold(client.WithRead(t.Context(), client.Latest), &pb.HoldRequest{Id: id})
	if err != nil || hold.State != state {
		t.Errorf("hold %s is %q (%v), want it %s", id, hold.GetState(), err, state)
	}
}

// grantFor gives a role until so long after the right time.
func grantFor(cluster *servertest.Cluster, path, role string, lifetime time.Duration) {
	grant := servertest.Apply(path, role)
	grant.GetAnnotate().Annotation.EndUnixNanos = time.Now().Add(lifetime).UnixNano()
	cluster.Change(grant)
}

func wantAllowed(t *testing.T, c *client.Client, principal string, allowed bool) {
	t.Helper()
	res, err := c.Acl.Check(client.WithRead(t.Context(), client.Latest), &pb.CheckRequest{Principal: principal, Operation: "Spend", Path: "/account/a"})
	if err != nil || res.Allowed != allowed {
		t.Errorf("%s may spend: %t (%v), want %t", principal, res.GetAllowed(), err, allowed)
	}
}

// TestClockAhead: a leader whose clock is ten days ahead for three seconds ends no hold,
// no credential and no role.
func TestClockAhead(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			cluster, clocks := startWithClocks(t, nodes)
			operator, all := cluster.Operator(), newBearers(t, cluster)
			seedHolds(t, operator)
			govern(t, cluster)
			placeHold(t, operator, "short", 2*time.Minute)
			placeHold(t, operator, "long", 9*24*time.Hour)
			before := workload(t, cluster, "/workload/before", "View")

			leader := leaderOf(t, operator)
			clocks.set(leader, 10*24*time.Hour)
			for i := range 30 {
				if _, err := pay(t.Context(), operator, fmt.Sprint("t", i), "/account/a", "1"); err != nil {
					t.Fatalf("write while the clock of the leader is wrong: %v", err)
				}
				wait(t, 100*time.Millisecond)
			}
			during := workload(t, cluster, "/workload/during", "View")
			all.wantGood(t, "issued while the clock is wrong", during, "/workload/during")
			wantWrongClock(t, operator, leader, true)
			if now := leaderOf(t, operator); nodes > 1 && now == leader {
				t.Errorf("%s leads, whose clock is wrong", now)
			}
			clocks.set(leader, 0)
			wait(t, 5*time.Second)

			wantWrongClock(t, operator, leader, false)
			all.wantGood(t, "issued before", before, "/workload/before")
			all.wantGood(t, "issued after", workload(t, cluster, "/workload/after", "View"), "/workload/after")
			grantFor(cluster, "/workload/after", roleFor("Spend"), 2*time.Minute)
			wantAllowed(t, operator, "/workload/after", true)
			wantHold(t, operator, "short", "open")
			wantHold(t, operator, "long", "open")
			wait(t, 2*time.Minute+time.Second)
			wantAllowed(t, operator, "/workload/after", false)
			wantHold(t, operator, "short", "expired")
			wantHold(t, operator, "long", "open")
		})
	}
}

func wantWrongClock(t *testing.T, c *client.Client, node string, wrong bool) {
	t.Helper()
	status, err := c.Cluster.Status(t.Context(), &pb.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range status.Nodes {
		if want := wrong && n.Id == node; n.ClockWrong != want || n.ClockOffsetMilliseconds == nil {
			t.Errorf("%s says that the clock of %s is off by %v ms, wrong: %t; want %t", status.Node, n.Id, n.ClockOffsetMilliseconds, n.ClockWrong, want)
		}
	}
}

// TestClockBehind: a role ends in time though the clock of the leader is half an hour
// behind, also when that is so from the start of the node.
func TestClockBehind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, clocks := startWithClocks(t, 3)
		operator := cluster.Operator()
		seedHolds(t, operator)
		govern(t, cluster)
		cluster.Principal("/workload/w", roleFor("View"))
		leader := leaderOf(t, operator)
		clocks.set(leader, -30*time.Minute)
		for _, when := range []string{"while it runs", "from its start"} {
			grantFor(cluster, "/workload/w", roleFor("Spend"), 5*time.Second)
			wantAllowed(t, operator, "/workload/w", true)
			wait(t, 7*time.Second)
			wantAllowed(t, operator, "/workload/w", false)
			if t.Failed() {
				t.Fatalf("the clock was behind %s", when)
			}
			cluster.StopNode(leader)
			cluster.StartNode(leader)
			cluster.WaitReady(leader)
		}
	})
}

// TestClusterWasOff: after a weekend what lapsed has expired, and nothing else has, though
// the clock of one node is a month ahead.
func TestClusterWasOff(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			cluster, clocks := startWithClocks(t, nodes)
			operator := cluster.Operator()
			seedHolds(t, operator)
			placeHold(t, operator, "short", time.Hour)
			placeHold(t, operator, "long", 9*24*time.Hour)
			for _, id := range cluster.IDs() {
				cluster.StopNode(id)
			}
			wait(t, 60*time.Hour)
			clocks.set("node1", 30*24*time.Hour)
			for _, id := range cluster.IDs() {
				cluster.StartNode(id)
			}
			wait(t, 5*time.Second)
			if nodes == 1 { // until somebody sets it right
				clocks.set("node1", 0)
			}
			for _, id := range cluster.IDs() {
				cluster.WaitReady(id)
			}
			wantHold(t, operator, "short", "expired")
			wantHold(t, operator, "long", "open")
		})
	}
}

// TestLogTimeAhead: where all clocks were ten minutes ahead for long enough to be believed,
// credentials and holds last as they should, or twice as long, until the clocks have
// caught up; on a node that starts meanwhile, too.
func TestLogTimeAhead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, clocks := startWithClocks(t, 3)
		operator, all := cluster.Operator(), newBearers(t, cluster)
		seedHolds(t, operator)
		govern(t, cluster)
		for _, ahead := range []time.Duration{10 * time.Minute, 0} {
			for _, id := range cluster.IDs() {
				clocks.set(id, ahead)
			}
			wait(t, 30*time.Second)
		}
		restarted := "node1"
		if leaderOf(t, operator) == restarted {
			restarted = "node2"
		}
		cluster.StopNode(restarted)
		cluster.StartNode(restarted)
		cluster.WaitReady(restarted)

		all.wantGood(t, "the log is ahead", workload(t, cluster, "/workload/w", "View"), "/workload/w")
		placeHold(t, operator, "short", time.Minute)
		wait(t, 58*time.Second)
		wantHold(t, operator, "short", "open")
		wait(t, 64*time.Second)
		wantHold(t, operator, "short", "expired")
	})
}
