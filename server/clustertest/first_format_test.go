package clustertest

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// electionLog is a node's log, which calls onElected when the node becomes the leader.
type electionLog struct{ onElected func() }

func (l electionLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(`msg="leadership changed"`)) && bytes.Contains(line, []byte("leader=true")) {
		l.onElected()
	}
	return len(line), nil
}

// formWithoutOneNode forms a cluster that loses a node at its first election, so that it cannot choose its format.
func formWithoutOneNode(t *testing.T) (cluster *servertest.Cluster, leader, follower, lost string) {
	t.Helper()
	var onElected func(id string)
	cluster = servertest.Start(t, servertest.Options{Configure: func(config *server.Config) {
		if onElected != nil {
			config.Log = slog.New(slog.NewTextHandler(electionLog{func() { onElected(config.Node) }}, nil))
		}
	}})
	for _, id := range cluster.IDs() {
		cluster.StopNode(id)
		cluster.Wipe(id)
	}

	elected := make(chan struct{})
	var first sync.Once
	onElected = func(id string) {
		first.Do(func() {
			others := slices.DeleteFunc(cluster.IDs(), func(other string) bool { return other == id })
			leader, follower, lost = id, others[0], others[1]
			cluster.Cut(lost)
			close(elected)
		})
	}
	for _, id := range cluster.IDs() {
		cluster.StartNode(id)
	}
	<-elected
	cluster.WaitReady(follower)
	return cluster, leader, follower, lost
}

func TestNewClusterWaitsForItsFormat(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, leader, follower, lost := formWithoutOneNode(t)
		c := cluster.Dial(leader, follower)

		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		_, err := c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "EUR", Scale: 2})
		if fault.KindOf(err) != fault.Unavailable || fault.NeedsUpgrade(err) || !strings.Contains(err.Error(), "still forming") {
			t.Fatalf("a write before the format is chosen: got %v, want a refusal that can be retried", err)
		}

		if _, err := c.Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{Id: follower}); err != nil {
			t.Fatal(err)
		}
		cluster.Heal(lost)
		if _, err := c.Ledger.CreateAsset(t.Context(), &pb.CreateAssetRequest{Code: "EUR", Scale: 2}); err != nil {
			t.Fatalf("a write under the second leader: %v", err)
		}
		status, err := c.Cluster.Status(client.WithRead(t.Context(), client.Latest), &pb.StatusRequest{})
		if err != nil || status.Format != system.Format {
			t.Fatalf("got format %d and %v, want %d", status.GetFormat(), err, system.Format)
		}
		// The leader has reached the lost node, but the node that reports the status may still be reconnecting.
		waitFor(t, c, func(s *pb.StatusResponse) bool {
			status = s
			return !slices.ContainsFunc(s.Nodes, func(node *pb.NodeStatus) bool { return node.Version == "" })
		})
		for _, node := range status.Nodes {
			if node.Supports != system.Format {
				t.Errorf("%s supports format %d, want %d", node.Id, node.Supports, system.Format)
			}
		}
	})
}
