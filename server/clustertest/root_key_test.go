//go:build !quick

package clustertest

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/auth/seal"
	"acquired/server/servertest"
)

// TestSealingKeyIsReplaced: a cluster gets another sealing key and root key while it
// runs. What was signed stays good, and the key of before opens nothing any more.
func TestSealingKeyIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		keks := make(map[string]seal.KEK)
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			if kek, ok := keks[c.Node]; ok {
				c.KeyEncryptionKey = kek
			}
		}})
		govern(t, cluster)
		cluster.Principal("/user/outside/bob")
		operator, outside := cluster.Operator(), outsiders(t)[3]
		putIssuer(t, cluster, leaderOf(t, operator), outside.trust())
		before := cluster.Credential("/user/outside/bob")
		replace := func(want fault.Kind, says string) {
			t.Helper()
			_, err := operator.Cluster.ReplaceRootKey(t.Context(), &pb.ReplaceRootKeyRequest{})
			if !errors.Is(err, want) || !strings.Contains(err.Error(), says) {
				t.Errorf("another root key: %v, want a fault %s that says %q", err, want, says)
			}
		}
		next := cluster.KeyEncryptionKey().Renew()
		give := func(node string, kek seal.KEK) {
			keks[node] = kek
			cluster.StopNode(node)
			cluster.StartNode(node)
			cluster.WaitReady(node)
		}
		leader := leaderOf(t, operator)
		give(leader, next)
		makeLeader(t, operator, leader)
		replace(fault.Conflict, "does not have sealing key "+next.ID())
		for _, id := range cluster.IDs() {
			if id != leader {
				give(id, next)
			}
		}
		makeLeader(t, operator, leader)
		res, err := operator.Cluster.ReplaceRootKey(t.Context(), &pb.ReplaceRootKeyRequest{})
		if err != nil || res.SealingKey != next.ID() || len(res.RemovedIssuers) > 0 {
			t.Fatalf("another root key: %v, %v, want it sealed by %s", res, err, next.ID())
		}

		// The key of before is not needed any more.
		alone, err := seal.ParseKEK(next.Encode()[:65])
		if err != nil {
			t.Fatal(err)
		}
		for _, id := range cluster.IDs() {
			give(id, alone)
		}
		all := newBearers(t, cluster)
		all.wantGood(t, "signed before", before.Token, "/user/outside/bob")
		all.wantGood(t, "signed after", cluster.Credential("/user/outside/bob").Token, "/user/outside/bob")
		all.wantGood(t, "by the issuer", outside.token(t, "bob", ""), "/user/outside/bob")
		wantEqualHashes(t, operator, 3)
	})
}

// TestSealingKeyIsLost: a cluster that no node can open gives up its secrets and goes on
// with others.
func TestSealingKeyIsLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		other, lost := seal.NewKEK(), false
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			if lost {
				c.KeyEncryptionKey = other
			}
		}})
		govern(t, cluster)
		cluster.Principal("/user/outside/bob")
		operator, outside := cluster.Operator(), outsiders(t)[3]
		putIssuer(t, cluster, leaderOf(t, operator), outside.trust())
		before := cluster.Credential("/user/outside/bob")
		if _, err := operator.Cluster.Upgrade(t.Context(), &pb.UpgradeRequest{}); err != nil {
			t.Fatal(err)
		}
		lost = true
		restartAll(t, cluster)
		if _, err := operator.Cluster.ReplaceRootKey(t.Context(), &pb.ReplaceRootKeyRequest{}); !errors.Is(err, fault.Unavailable) {
			t.Errorf("another root key without the one before: %v, want fault.Unavailable", err)
		}
		res, err := operator.Cluster.ReplaceRootKey(t.Context(), &pb.ReplaceRootKeyRequest{ForgetSecrets: true})
		if err != nil || len(res.RemovedIssuers) != 1 {
			t.Fatalf("another root key: %v, %v, want one issuer removed", res, err)
		}
		all := newBearers(t, cluster)
		all.wantEnded(t, "its key was given up", before.Token, "")
		all.wantGood(t, "signed after", vouchAt(t, operator, "/user/outside/bob").Token, "/user/outside/bob")
		if _, err := operator.Ledger.DocumentKeys(client.WithRead(t.Context(), client.Latest), &pb.DocumentKeysRequest{}); err != nil {
			t.Error(err)
		}
		wantEqualHashes(t, operator, 3)
	})
}
