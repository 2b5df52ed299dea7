//go:build !quick

package clustertest

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// lagOf gives how old the state of the node may be, as it tells who reads any.
func lagOf(t *testing.T, c *client.Client) time.Duration {
	t.Helper()
	var header metadata.MD
	_, err := c.Ledger.Balance(client.WithRead(t.Context(), client.Any), &pb.BalanceRequest{Path: "/account/a"}, grpc.Header(&header))
	if err != nil {
		t.Fatal(err)
	}
	lag := strings.Join(header.Get("acquired-lag-milliseconds"), ",")
	milliseconds, err := strconv.Atoi(lag)
	if err != nil {
		t.Fatalf("lag %q is no number", lag)
	}
	return time.Duration(milliseconds) * time.Millisecond
}

// seenBy gives the status of a node that the node of the client gives.
func seenBy(t *testing.T, c *client.Client, id string) *pb.NodeStatus {
	t.Helper()
	status, err := c.Cluster.Status(client.WithRead(t.Context(), client.Any), &pb.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	return statusOf(status, id)
}

// TestAgeOfState: a node that is away for a while tells how old its state is, and is
// ready when that is the state of the cluster.
func TestAgeOfState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Configure: withHTTP})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		wait(t, time.Second) // for the followers
		away := followerOf(t, cluster, c)
		config := cluster.Config(away)
		config.Dialer = cluster.Local(away)
		local := cluster.DialConfig(config)
		if lag := lagOf(t, local); lag > time.Second {
			t.Errorf("a follower in a healthy cluster has a state of %s ago", lag)
		}

		cluster.Cut(away)
		wait(t, time.Minute)
		if lag := lagOf(t, local); lag < time.Minute || lag > 62*time.Second {
			t.Errorf("a follower that was cut off for a minute has a state of %s ago", lag)
		}
		if age := metric(t, cluster, away, "acquired_state_age_seconds"); age < 60 || age > 62 {
			t.Errorf("the metric of the age is %v after a minute", age)
		}

		cluster.Heal(away)
		cluster.WaitReady(away)
		if lag := lagOf(t, local); lag > time.Second {
			t.Errorf("the node says it is ready with a state of %s ago", lag)
		}
		wait(t, 2*time.Second) // until the others have connected to it again
		if node := seenBy(t, c, away); !node.Healthy || node.AgeMilliseconds == nil || *node.AgeMilliseconds > 1000 {
			t.Errorf("status after it came back: %v, want it healthy with a state of this second", node)
		}
	})
}

// TestNodeWithoutState: a node that begins with nothing serves nothing until it has
// what the cluster has, though it is a member and hears its leader. It runs in real
// time, as virtual time stands still while a goroutine waits for a lock.
func TestNodeWithoutState(t *testing.T) {
	t.Parallel()
	cluster := servertest.Start(t, servertest.Options{Configure: withHTTP})
	c := cluster.Dial()
	seed(t, c, "/account/a")
	wiped := followerOf(t, cluster, c)
	cluster.StopNode(wiped)
	cluster.Wipe(wiped)
	cluster.Cut(wiped)
	cluster.StartNode(wiped)
	// The connection of a client that begins there and knows the others too.
	others := cluster.DialConfig(cluster.Config(append([]string{wiped}, cluster.IDs()...)...))
	ledger := pb.NewLedgerClient(others.Node(servertest.Address(wiped)))
	balance := &pb.BalanceRequest{Path: "/account/a"}
	inside(cluster.Node(wiped)).WhileBehind(func() {
		cluster.Heal(wiped)
		waitForStatus(t, cluster, wiped, "/readyz", "no state yet")
		for _, read := range []client.Read{client.Any, client.Seen, client.Latest} {
			_, err := ledger.Balance(client.WithRead(t.Context(), read), balance)
			if !errors.Is(err, fault.Unavailable) || fault.OutcomeOf(err) != fault.Definite || !strings.Contains(err.Error(), "no state yet") {
				t.Errorf("read %s at a node without a state: %v, want unavailable, definite, and why", read, err)
			}
			if _, err := others.Ledger.Balance(client.WithRead(t.Context(), read), balance); err != nil {
				t.Errorf("read %s by a client that knows the others: %v", read, err)
			}
		}
		if node := seenBy(t, c, wiped); node.Healthy || node.AgeMilliseconds != nil {
			t.Errorf("status of a node without a state: %v, want it not healthy and without an age", node)
		}
	})
	cluster.WaitReady(wiped)
	if _, err := ledger.Balance(client.WithRead(t.Context(), client.Any), balance); err != nil {
		t.Errorf("read when the node is ready: %v", err)
	}
}

// waitForStatus waits until the node says so over HTTP.
func waitForStatus(t *testing.T, cluster *servertest.Cluster, node, path, says string) {
	t.Helper()
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for begin := time.Now(); ; <-poll.C {
		_, body := get(t, cluster, node, path)
		if strings.Contains(body, says) {
			return
		}
		if time.Since(begin) > time.Minute {
			t.Fatalf("%s of %s is %q after a minute, want %q", path, node, body, says)
		}
	}
}
