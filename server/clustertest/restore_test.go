//go:build !quick

package clustertest

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// TestRestoreTakesLong: how long a restore takes does not change what is said of it.
func TestRestoreTakesLong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Configure: slow})
		c := cluster.Dial()
		fill(t, c)
		leader := leaderOf(t, c)
		snapshot := save(t, c, leader)
		if _, err := pay(t.Context(), c, "gone", "/account/a", "1.00"); err != nil {
			t.Fatal(err)
		}
		const long = 25 * time.Second
		began, release := time.Now(), inside(cluster.Node(leader)).HoldState()
		time.AfterFunc(long, release)
		res, err := restore(t.Context(), c, leader, snapshot)
		if took := time.Since(began); err != nil || took < long {
			t.Fatalf("after %s the restore answers %v, want it done after %s", took, err, long)
		}
		if got := wantEqualHashes(t, c, 3); got != inspect(t, snapshot).Hash || got != res.Hash {
			t.Errorf("the nodes have the hash %s, want %s and %s", got, inspect(t, snapshot).Hash, res.Hash)
		}
		if got := credits(t, c, client.Latest, "/account/a"); got != "11.00" {
			t.Errorf("the account has %s, want the 11.00 of the snapshot", got)
		}
	})
}

// site is a cluster with a person, an issuer with a shared secret, and a list of nodes
// that were removed.
func site(t *testing.T, id string) *servertest.Cluster {
	t.Helper()
	cluster := servertest.Start(t, servertest.Options{Cluster: id})
	govern(t, cluster)
	cluster.Principal("/user/outside/bob")
	secret := outsiders(t)[3]
	c := cluster.Operator()
	putIssuer(t, cluster, leaderOf(t, c), secret.trust())
	return cluster
}

// TestRestoreOfAnotherCluster: the members stay, people get credentials at once, and
// tokens of outside issuers are good if the sealing key came along. Without it nothing
// changes, unless the issuers are to be forgotten.
func TestRestoreOfAnotherCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		from := site(t, "lost")
		source := from.Operator()
		removed := followerOf(t, from, source)
		if _, err := source.Cluster.Leave(t.Context(), &pb.LeaveRequest{Id: removed}); err != nil {
			t.Fatal(err)
		}
		<-from.Left(removed)
		from.StopNode(removed)
		signer := newAccessKey(t, source, "/user/outside/bob")
		snapshot, outside := save(t, source, leaderOf(t, source)), outsiders(t)[3]
		key := from.KeyEncryptionKey().Encode()

		to := servertest.Start(t, servertest.Options{Cluster: "new"})
		c, all := to.Operator(), newBearers(t, to)
		leader, before := leaderOf(t, c), wantEqualHashes(t, c, 3)
		for name, test := range map[string]struct {
			first *pb.SnapshotChunk
			want  fault.Kind
			says  string
		}{
			"no key":         {&pb.SnapshotChunk{}, fault.Conflict, from.KeyEncryptionKey().ID()},
			"another key":    {&pb.SnapshotChunk{SealingKey: to.KeyEncryptionKey().Encode()}, fault.Conflict, outside.name()},
			"what is no key": {&pb.SnapshotChunk{SealingKey: []byte("x")}, fault.Invalid, "64 hex digits"},
		} {
			_, err := restoreWith(t.Context(), c, leader, snapshot, test.first)
			if !errors.Is(err, test.want) || !strings.Contains(err.Error(), test.says) {
				t.Errorf("%s: %v, want a fault %s that says %q", name, err, test.want, test.says)
			}
		}
		if after := wantEqualHashes(t, c, 3); after != before {
			t.Errorf("what was refused changed the hash from %s to %s", before, after)
		}

		check := func(when string) {
			t.Helper()
			wait(t, 5*time.Second) // the leader looks for nodes to take out each half second
			members, err := c.Cluster.Members(t.Context(), &pb.MembersRequest{})
			if err != nil || len(members.Removed) > 0 || slices.ContainsFunc(members.Nodes, func(n *pb.NodeStatus) bool { return n.Suffrage != "voter" }) {
				t.Errorf("%s: the members are %v (%v), want the three voters and none removed", when, members, err)
			}
			for _, id := range to.IDs() {
				credential, err := to.Dial(id).Identity.Vouch(t.Context(), &pb.VouchRequest{Subject: "/user/outside/bob"})
				if err != nil {
					t.Fatalf("%s: a credential of %s: %v", when, id, err)
				}
				all.wantGood(t, when, credential.Token, "/user/outside/bob")
			}
			wantEqualHashes(t, c, 3)
		}
		if _, err := restoreWith(t.Context(), c, leader, snapshot, &pb.SnapshotChunk{SealingKey: key}); err != nil {
			t.Fatal(err)
		}
		check("with the key")
		all.wantGood(t, "a token of the issuer", outside.token(t, "bob", ""), "/user/outside/bob")
		wantSigns(t, c, "with the key", signer, true)

		res, err := restoreWith(t.Context(), c, leaderOf(t, c), snapshot, &pb.SnapshotChunk{ForgetSecrets: true})
		if err != nil || !slices.Equal(res.RemovedIssuers, []string{outside.name()}) {
			t.Fatalf("without the secrets: %v, %v; want the issuer removed", res, err)
		}
		check("without the secrets")
		all.wantEnded(t, "the issuer was removed", outside.token(t, "bob", ""), "not trusted")
		wantSigns(t, c, "without the secrets", signer, false)
		wantSigns(t, c, "a new key", newAccessKey(t, c, "/user/outside/bob"), true)
	})
}

// TestRestoreKeepsWhatWasRevoked: an old state does not bring back what was taken away
// from a principal since, nor a node that was removed.
func TestRestoreKeepsWhatWasRevoked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		cluster.Principal("/user/alice")
		cluster.Principal("/user/bob")
		c, all := cluster.Operator(), newBearers(t, cluster)
		kept, gone := newAccessKey(t, c, "/user/bob"), newAccessKey(t, c, "/user/bob")
		snapshot := save(t, c, leaderOf(t, c))
		if _, err := c.Identity.RemoveAccessKey(t.Context(), &pb.RemoveAccessKeyRequest{Principal: "/user/bob", Id: gone.Id}); err != nil {
			t.Fatal(err)
		}
		shut, good := cluster.Credential("/user/alice"), cluster.Credential("/user/bob")
		revoke(t, cluster, &pb.RevokeRequest{Principal: "/user/alice"})
		if _, err := restore(t.Context(), c, leaderOf(t, c), snapshot); err != nil {
			t.Fatal(err)
		}
		all.wantEnded(t, "it was revoked before the restore", shut.Token, "revoked")
		all.wantGood(t, "it was not revoked", good.Token, "/user/bob")
		wantSigns(t, c, "a key that was removed before the restore", gone, false)
		wantSigns(t, c, "a key that was not", kept, true)
	})
}
