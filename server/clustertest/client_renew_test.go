//go:build !quick

package clustertest

import (
	"context"
	"crypto/ed25519"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// TestCredentialsAreRenewed: a client goes on for longer than its credentials live, with an ssh
// key and with a function, and after they were revoked.
func TestCredentialsAreRenewed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		_, private, err := ed25519.GenerateKey(nil)
		if err != nil {
			t.Fatal(err)
		}
		key, err := ssh.NewSignerFromKey(private)
		if err != nil {
			t.Fatal(err)
		}
		cluster.Principal("/workload/a")
		cluster.Change(servertest.Text("/workload/a", "ssh-pubkey", string(ssh.MarshalAuthorizedKey(key.PublicKey()))))
		vouched := 0
		for how, renewing := range map[string]func(*client.Config){
			"ssh key": func(c *client.Config) { c.SSHKey, c.Principal = key, "/workload/a" },
			"function": func(c *client.Config) {
				c.Renew = func(ctx context.Context) (*pb.Credential, error) {
					vouched++
					return cluster.Operator().Identity.Vouch(ctx, &pb.VouchRequest{Subject: "/workload/a", LifetimeSeconds: 60})
				}
			},
		} {
			config := cluster.Bearer("")
			renewing(&config)
			c := cluster.DialConfig(config)
			for i := range 8 {
				time.Sleep(10 * time.Minute)
				if i == 4 {
					if _, err := cluster.Operator().Identity.Revoke(t.Context(), &pb.RevokeRequest{Principal: "/workload/a"}); err != nil {
						t.Fatal(err)
					}
				}
				if _, err := c.Acl.Check(t.Context(), &pb.CheckRequest{Operation: "View", Path: "/workload/a"}); err != nil {
					t.Fatalf("with %s at %s: %v", how, time.Now(), err)
				}
			}
		}
		if vouched < 8 {
			t.Errorf("%d credentials of a minute were asked for in 80 minutes", vouched)
		}
	})
}

// TestNoCredential: Dial says why there is none, at once.
func TestNoCredential(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		for says, renewed := range map[string]func(context.Context) (*pb.Credential, error){
			"the safe is shut":         func(context.Context) (*pb.Credential, error) { return nil, errors.New("the safe is shut") },
			"the token is malformed":   func(context.Context) (*pb.Credential, error) { return nil, nil },
			"it must have three parts": func(context.Context) (*pb.Credential, error) { return &pb.Credential{Token: "x"}, nil },
		} {
			config := cluster.Bearer("")
			config.Renew = renewed
			began := time.Now()
			_, err := client.Dial(t.Context(), config)
			if took := time.Since(began); fault.KindOf(err) != fault.Unauthenticated || !strings.Contains(err.Error(), says) || took > time.Second {
				t.Errorf("after %s: %v, want %q", took, err, says)
			}
		}
	})
}
