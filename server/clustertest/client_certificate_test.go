//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

// withCertificate returns the configuration of a service whose certificate is valid for so long.
func withCertificate(t *testing.T, cluster *servertest.Cluster, authority *pki.Authority, principal string, life time.Duration, nodes ...string) client.Config {
	t.Helper()
	pair, err := authority.IssuePrincipal(principal, time.Now())
	if err == nil {
		pair, err = servertest.EndingAt(authority, pair, time.Now().Add(life))
	}
	if err != nil {
		t.Fatal(err)
	}
	config := cluster.Config(nodes...)
	config.Certificate, config.Key, config.RenewCertificate = pair.CertificatePEM, pair.KeyPEM, true
	return config
}

// whoamiWith connects anew, as a service does after a restart.
func whoamiWith(t *testing.T, config client.Config) (*pb.WhoamiResponse, error) {
	c, err := client.Dial(t.Context(), config)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Identity.Whoami(client.WithRead(t.Context(), client.Latest), &pb.WhoamiRequest{})
}

func TestServiceOutlivesItsCertificate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const service, life = "/workload/backup", 70 * time.Second
		cluster := servertest.Start(t, servertest.Options{})
		operator := cluster.Operator()
		cluster.Principal(service)
		cluster.Clause("/", "View")
		backup := save(t, operator, leaderOf(t, operator))
		config := withCertificate(t, cluster, cluster.Authority(), service, life, followerOf(t, cluster, operator))
		unrenewed := withCertificate(t, cluster, cluster.Authority(), service, life)
		unrenewed.RenewCertificate = false
		running := cluster.DialConfig(config)
		if res, err := running.Identity.RenewCertificate(t.Context(), &pb.RenewCertificateRequest{}); err != nil || res.Renewed {
			t.Errorf("a second renewal: got %v, %v, want nothing to do", res, err)
		}
		audit, err := operator.Ledger.Audit(client.WithRead(t.Context(), client.Latest), &pb.AuditRequest{Principal: service, All: true})
		if err != nil || len(audit.Lines) != 1 || audit.Lines[0].What != "renew a client certificate" {
			t.Errorf("the audit log has %v, %v, want one renewal", audit, err)
		}

		for range 9 {
			wait(t, 10*time.Second)
			if _, err := running.Identity.Whoami(t.Context(), &pb.WhoamiRequest{}); err != nil {
				t.Fatalf("the running service at %s: %v", time.Now(), err)
			}
		}
		if me, err := whoamiWith(t, config); err != nil || me.Principal != service || me.Operator {
			t.Errorf("the restarted service: got %v, %v, want %s", me, err, service)
		}
		unrenewed.RenewCertificate = true
		if _, err := whoamiWith(t, unrenewed); !(answer{fault.Unauthenticated, "the certificate expired"}).is(err) {
			t.Errorf("another certificate of the principal, which was not renewed in time: %v", err)
		}

		if _, err := restore(t.Context(), operator, leaderOf(t, operator), backup); err != nil {
			t.Fatal(err)
		}
		if _, err := whoamiWith(t, config); err != nil {
			t.Errorf("after a restore of a backup from before the renewal: %v", err)
		}
	})
}

// TestRenewalEndsWithItsPrincipal: each event comes once after a renewal, and once before the first.
func TestRenewalEndsWithItsPrincipal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const life = 20 * time.Second
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		identity := cluster.Operator().Identity
		events := map[string]func(p string) error{
			"untouched": func(string) error { return nil },
			"revoked": func(p string) error {
				_, err := identity.Revoke(t.Context(), &pb.RevokeRequest{Principal: p})
				return err
			},
			"disabled": func(p string) error {
				_, err := identity.Disable(t.Context(), &pb.DisableRequest{Principal: p})
				return err
			},
			"removed":   func(p string) error { cluster.Change(servertest.Remove(p)); return nil },
			"recreated": func(p string) error { cluster.Change(servertest.Remove(p)); cluster.Principal(p); return nil },
			"renamed": func(p string) error {
				cluster.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: p, Name: "former"}}})
				cluster.Principal(p)
				return nil
			},
		}
		configs := make(map[string][]client.Config)
		for name, event := range events {
			p := "/workload/" + name
			cluster.Principal(p)
			early, late := withCertificate(t, cluster, cluster.Authority(), p, life), withCertificate(t, cluster, cluster.Authority(), p, life)
			if _, err := whoamiWith(t, early); err != nil {
				t.Fatal(err)
			}
			if err := event(p); err != nil {
				t.Fatal(err)
			}
			_, _ = whoamiWith(t, late) // it tries to renew
			configs[name] = []client.Config{early, late}
		}
		wait(t, life+time.Second)
		for name := range events {
			for i, config := range configs[name] {
				if _, err := whoamiWith(t, config); name == "untouched" && err != nil || name != "untouched" && !errors.Is(err, fault.Unauthenticated) {
					t.Errorf("%s, certificate %d: got %v", name, i, err)
				}
			}
		}

		// The new principal of the name can renew its own certificate.
		fresh := withCertificate(t, cluster, cluster.Authority(), "/workload/recreated", life)
		if me, err := whoamiWith(t, fresh); err != nil || time.Until(time.Unix(me.ExpiresUnix, 0)) < 364*24*time.Hour {
			t.Errorf("a certificate of the namesake: got %v, %v, want it valid for a year", me, err)
		}

		// The handshake that accepts expired certificates still checks who signed them.
		other, err := pki.NewAuthority(servertest.ClusterID, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if c, err := client.Dial(ctx, withCertificate(t, cluster, other, "/workload/untouched", life)); err == nil {
			c.Close()
			t.Error("a certificate of another authority is accepted")
		}
	})
}

// TestRenewalsOverYears stops the node between the service's runs, so that the years cost nothing.
func TestRenewalsOverYears(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		cluster.Principal("/workload/backup")
		cluster.Operator().Close()
		config := withCertificate(t, cluster, cluster.Authority(), "/workload/backup", 365*day)
		pauses := append(slices.Repeat([]time.Duration{300 * day}, 7), 366*day)
		for i, pause := range pauses {
			cluster.StopNode("node1")
			wait(t, pause)
			cluster.StartNode("node1")
			wait(t, 15*time.Second) // it first makes sure of its clock
			_, err := whoamiWith(t, config)
			if lapsed := i == len(pauses)-1; lapsed && !errors.Is(err, fault.Unauthenticated) || !lapsed && err != nil {
				t.Fatalf("at %s: got %v, want it refused only after a year without a renewal", time.Now(), err)
			}
		}
	})
}
