//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/store/logstore"
)

// snapshotFilter loses the snapshots that pass rejects.
type snapshotFilter struct {
	server.RaftTransport
	pass func(to string) bool
}

func (f snapshotFilter) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if !f.pass(string(id)) {
		return errors.New("the snapshot was lost")
	}
	return f.RaftTransport.InstallSnapshot(id, target, args, resp, data)
}

// TestLostRestore deposes a leader whose restored snapshot has reached only a minority.
func TestLostRestore(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name           string
		nodes, writes  int  // writes after the restore was lost
		restart, again bool // restart the minority; restore again before it is back
	}{
		{name: "the cluster stays behind the backup", nodes: 3},
		{name: "the cluster passes the backup", nodes: 3, writes: 60},
		{name: "restored again", nodes: 3, again: true},
		{name: "a follower has it too", nodes: 5, restart: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				source := servertest.Start(t, servertest.Options{Nodes: 1}).Dial()
				fill(t, source)
				saved := contentsOf(t, source, savedAccounts...)
				backup := save(t, source, "node1")

				var only atomic.Pointer[string] // if set, no other node gets snapshots
				cluster := servertest.Start(t, servertest.Options{Nodes: test.nodes, Configure: func(c *server.Config) {
					c.WrapTransport = func(inner server.RaftTransport) server.RaftTransport {
						return snapshotFilter{inner, func(to string) bool { p := only.Load(); return p == nil || *p == to }}
					}
				}})
				c := cluster.Dial()
				seed(t, c, "/account/a")
				minority := []string{leaderOf(t, c)}
				if test.nodes == 5 {
					minority = append(minority, followerOf(t, cluster, c))
				}
				direct := make(map[string]*client.Client)
				for _, id := range minority {
					direct[id] = cluster.Dial(id)
				}
				only.Store(&minority[len(minority)-1])
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				if _, err := restore(ctx, c, minority[0], backup); err == nil || fault.OutcomeOf(err) == fault.Definite {
					t.Fatalf("the restore returns %v, want an unknown outcome", err)
				}
				for _, id := range minority {
					if got, want := inside(cluster.Node(id)).Index(), inspect(t, backup).Index; got <= want {
						t.Fatalf("%s is at index %d, want the backup, beyond %d", id, got, want)
					}
					wantNoReads(t, direct[id], id)
					cluster.Cut(id)
				}
				only.Store(nil)

				c = cluster.Dial()
				for i := range 1 + test.writes {
					if _, err := pay(t.Context(), c, fmt.Sprint("later", i), "/account/a", "1.00"); err != nil {
						t.Fatal(err)
					}
				}
				want := fmt.Sprintf("%d.00", 1+test.writes)
				if test.again {
					leader := leaderOf(t, c)
					cluster.WaitReady(leader) // a new leader refuses until it has confirmed that its state is fresh
					if _, err := restore(t.Context(), c, leader, backup); err != nil {
						t.Fatal(err)
					}
					want = saved.Balances[1].CreditsPosted
				}
				for _, id := range minority {
					if test.restart {
						cluster.StopNode(id)
						cluster.StartNode(id)
					}
					cluster.Heal(id)
				}
				for _, id := range minority { // The client retries until the node answers.
					if got := credits(t, direct[id], client.Latest, "/account/a"); got != want {
						t.Errorf("a latest read at %s shows %s, want %s", id, got, want)
					}
				}
				if _, err := pay(t.Context(), c, "last", "/account/a", "1.00"); err != nil {
					t.Fatal(err)
				}
				wantEqualHashes(t, c, test.nodes)
			})
		})
	}
}

func wantNoReads(t *testing.T, c *client.Client, id string) {
	t.Helper()
	for _, read := range []client.Read{client.Any, client.Latest} {
		ctx, cancel := context.WithTimeout(client.WithRead(t.Context(), read), 2*time.Second)
		res, err := c.Ledger.Balance(ctx, &pb.BalanceRequest{Path: "/account/b"})
		cancel()
		if err == nil {
			t.Errorf("%s serves a backup that no majority has: %v", id, res)
		}
	}
}

// TestOlderLogBesideTheState starts a node whose log folder was replaced by an earlier copy of it.
func TestOlderLogBesideTheState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) { c.Fatal = func(error) {} }})
		log, earlier := filepath.Join(cluster.DataDir("node1"), "log"), filepath.Join(t.TempDir(), "log")
		cluster.StopNode("node1")
		if err := os.CopyFS(earlier, os.DirFS(log)); err != nil {
			t.Fatal(err)
		}
		cluster.StartNode("node1")
		fill(t, cluster.Dial())
		cluster.StopNode("node1")
		if err := errors.Join(os.RemoveAll(log), os.Rename(earlier, log)); err != nil {
			t.Fatal(err)
		}
		if err := cluster.TryStartNode("node1"); !errors.Is(err, logstore.ErrDamaged) {
			t.Errorf("the start returns %v, want ErrDamaged", err)
		}
	})
}
