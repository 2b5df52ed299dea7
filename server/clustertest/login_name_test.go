//go:build !quick

package clustertest

import (
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

func TestBareNameLogsInTheOldestLocalUser(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const oldest, newcomer, newcomersWords = "/user/uni/rosa", "/user/guests/rosa", "another long secret phrase"
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		cluster.Make(oldest)
		cluster.Make(newcomer)
		setPassword(t, cluster.Operator(), oldest, rosasWords)
		setPassword(t, cluster.Operator(), newcomer, newcomersWords)
		key := sshKeys(t)["ed25519"]
		authorize(t, cluster, oldest, key.PublicKey())

		for _, name := range []string{"rosa", "/user/rosa", "uni/rosa", oldest} {
			if credential, err := passwordLogin(t, cluster, "node1", name, rosasWords); credential.GetSubject() != oldest {
				t.Errorf("the password of %s: got %q and %v, want %s", name, credential.GetSubject(), err, oldest)
			}
			credential, err := pb.NewIdentityClient(wireTo(t, cluster, "node1", nil)).Login(t.Context(), loginRequest(t, name, key, ""))
			if credential.GetSubject() != oldest {
				t.Errorf("the SSH key of %s: got %q and %v, want %s", name, credential.GetSubject(), err, oldest)
			}
		}

		for range 5 {
			_, err := passwordLogin(t, cluster, "node1", "rosa", newcomersWords)
			wantRefusal(t, "the newcomer's password for the bare name", err, fault.Unauthenticated)
		}
		_, err := passwordLogin(t, cluster, "node1", oldest, rosasWords)
		wantRefusal(t, "another spelling during the lockout", err, fault.Exhausted)
		_, err = passwordLogin(t, cluster, "node1", newcomer, newcomersWords)
		wantRefusal(t, "the newcomer's path", err, "")
	})
}
