//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

const standbyID = "remote"

func hasSuffrage(id, suffrage string) func(*pb.StatusResponse) bool {
	return func(s *pb.StatusResponse) bool {
		node := statusOf(s, id)
		return node.Suffrage == suffrage && node.Healthy && s.Leader != ""
	}
}

// TestStandbyNeverVotes: once it has joined, the cluster keeps it a standby, whatever its configuration says.
func TestStandbyNeverVotes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		configured := true
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			if c.Node == standbyID && configured {
				c.Standby = true
			} else if c.Node == standbyID {
				c.InitialNodes = append(c.InitialNodes, standbyID) // whom it asks: it has no gossip
			}
		}})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		before := save(t, c, leaderOf(t, c))
		staysStandby := func(after string) {
			t.Helper()
			t.Log("after", after)
			waitFor(t, c, hasSuffrage(standbyID, "standby"))
			wait(t, 2*time.Second) // the leader promotes twice a second
			waitFor(t, c, hasSuffrage(standbyID, "standby"))
			if _, err := c.Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{Id: standbyID}); !errors.Is(err, fault.NotFound) {
				t.Fatalf("after %s, a transfer to the standby: got %v, want it refused", after, err)
			}
		}
		remove := func() {
			t.Helper()
			if _, err := c.Cluster.Leave(t.Context(), &pb.LeaveRequest{Id: standbyID}); err != nil {
				t.Fatal(err)
			}
			<-cluster.Left(standbyID)
			cluster.StopNode(standbyID)
			if _, err := c.Cluster.Admit(t.Context(), &pb.AdmitRequest{Id: standbyID}); err != nil {
				t.Fatal(err)
			}
		}

		cluster.StartNode(standbyID)
		staysStandby("joining")
		remove()
		cluster.StartNode(standbyID)
		staysStandby("a readmission")

		configured = false
		cluster.StopNode(standbyID)
		cluster.StartNode(standbyID)
		staysStandby("a restart")
		if _, err := c.Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{}); err != nil {
			t.Fatal(err)
		}
		staysStandby("a change of leader")
		if _, err := restore(t.Context(), c, leaderOf(t, c), before); err != nil {
			t.Fatal(err)
		}
		staysStandby("a restore of a backup from before it joined")
		cluster.StopNode(standbyID)
		cluster.Wipe(standbyID)
		cluster.StartNode(standbyID)
		staysStandby("the loss of its disk")
		wantEqualHashes(t, c, 4)

		// Only a removal and a new configuration together make it a voter.
		remove()
		cluster.StartNode(standbyID)
		waitFor(t, c, hasSuffrage(standbyID, "voter"))
	})
}

// TestStandbyDoesNotCount: it serves reads, and neither helps nor hinders the voters.
func TestStandbyDoesNotCount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			if c.Node == standbyID {
				c.Standby, c.Clock = true, func() time.Time { return time.Now().Add(time.Hour) }
			}
		}})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		cluster.StartNode(standbyID)
		waitFor(t, c, hasSuffrage(standbyID, "standby"))
		waitFor(t, c, func(s *pb.StatusResponse) bool {
			return statusOf(s, standbyID).ClockWrong && !statusOf(s, "node1").ClockWrong
		})
		if _, err := c.Cluster.Remove(t.Context(), &pb.RemoveRequest{Id: "node1", Force: true}); !errors.Is(err, fault.Conflict) {
			t.Errorf("removing the only voter: got %v, want a conflict", err)
		}

		cluster.Cut(standbyID)
		wait(t, 5*time.Second)
		if _, err := pay(t.Context(), c, "t1", "/account/a", "1.00"); err != nil {
			t.Fatalf("a write without the standby: %v", err)
		}
		cluster.Heal(standbyID)
		remote := cluster.Dial(standbyID)
		if got := credits(t, remote, client.Latest, "/account/a"); got != "1.00" {
			t.Errorf("a latest read at the standby: got %s, want 1.00", got)
		}
		hash := wantEqualHashes(t, c, 2)

		cluster.StopNode("node1")
		cluster.StopNode(standbyID)
		cluster.StartNode(standbyID)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if _, err := pay(ctx, remote, "t2", "/account/a", "1.00"); !errors.Is(err, fault.Unavailable) {
			t.Errorf("a write with the standby alone: got %v, want unavailable", err)
		}
		if got := inspect(t, save(t, cluster.Dial(standbyID), standbyID)).Hash; got != hash {
			t.Errorf("the standby saves a state with the hash %s, want %s", got, hash)
		}
	})
}
