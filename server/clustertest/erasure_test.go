//go:build !quick

package clustertest

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

func TestBackupsAfterAnErasureRestore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var minFree uint64
		var logs hostileLogs
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			c.Limits.MinFreeBytes = minFree
			logs.configure(c)
		}})
		c := cluster.Dial()
		k := fill(t, c)
		cluster.Make("/user/ada")
		preview, err := c.People.PreviewErasure(t.Context(), &pb.PreviewErasureRequest{User: "ada"})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.People.Erase(t.Context(), &pb.ErasePersonRequest{Id: preview.Subject.Id}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second) // of virtual time
		want := contentsOf(t, c, savedAccounts...)
		rewritten := save(t, c, "node1")

		cluster.StopNode("node1")
		minFree = 1 << 60
		cluster.StartNode("node1")
		cluster.WaitReady("node1")
		onFullDisk := save(t, cluster.Dial(), "node1")
		cluster.StopNode("node1")
		logs.mu.Lock()
		logged := logs.text.String()
		logs.mu.Unlock()
		if got := strings.Count(logged, "no disk space to rewrite the backup"); got != 1 {
			t.Errorf("got %d warnings about the disk, want 1", got)
		}

		restoreAnew(t, rewritten, k, want, "rewritten")
		restoreAnew(t, onFullDisk, k, want, "full-disk")
	})
}

// TestSaltsAreRandom: without the leader's entropy, anybody could compute a line's seed from its id, and
// test guesses of its erased words.
func TestSaltsAreRandom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := servertest.Start(t, servertest.Options{Nodes: 1}).Dial()
		seed(t, c, "/account/a")
		if _, err := restore(t.Context(), c, "node1", save(t, c, "node1")); err != nil {
			t.Fatal(err)
		}
		page, err := c.Ledger.Audit(client.WithRead(t.Context(), client.Latest), &pb.AuditRequest{All: true, WithChain: true})
		if err != nil {
			t.Fatal(err)
		}
		salted := make(map[string]bool)
		for i, line := range page.Lines {
			got := page.Chain.Proofs[i].Salts.GetSeed()
			salted[line.Command] = got != ""
			for _, entropy := range [][]byte{nil, make([]byte, 16)} {
				guess := sha256.Sum256(command.ID{Index: line.Index, Counter: line.Counter}.AppendKey(entropy))
				if got == hex.EncodeToString(guess[:16]) {
					t.Errorf("the seed of line %d (%s) follows from its id", line.Number, line.Command)
				}
			}
		}
		if !salted["ledger.open_account"] || !salted["cluster.restore"] {
			t.Errorf("got seeds for %v, want them for a command and a restore", salted)
		}
	})
}

func TestEveryNodeAuditsExports(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, ctx := servertest.Start(t, servertest.Options{}), client.WithRead(t.Context(), client.Latest)
		cluster.Make("/user/ada")
		for _, id := range cluster.IDs() {
			people := pb.NewPeopleClient(cluster.Operator().Node(servertest.Address(id)))
			if _, err := people.Export(ctx, &pb.ExportPersonRequest{User: "ada"}); err != nil {
				t.Fatalf("%s: %v", id, err)
			}
		}
		page, err := cluster.Operator().Ledger.Audit(ctx, &pb.AuditRequest{All: true, Principal: "/user/operator"})
		if got := strings.Count(page.String(), "people.record_export"); got != 3 {
			t.Errorf("got %d lines and %v, want 3", got, err)
		}
	})
}
