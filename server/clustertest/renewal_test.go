//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

// endingAt is servertest.EndingAt.
func endingAt(t *testing.T, authority *pki.Authority, pair pki.Pair, end time.Time) pki.Pair {
	t.Helper()
	ending, err := servertest.EndingAt(authority, pair, end)
	if err != nil {
		t.Fatal(err)
	}
	return ending
}

// nodeUntil gives credentials of a node that end then; the zero time is when the
// authority says.
func nodeUntil(t *testing.T, authority *pki.Authority, id string, end time.Time) *pki.Credentials {
	t.Helper()
	pair, err := authority.IssueNode(id, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if !end.IsZero() {
		pair = endingAt(t, authority, pair, end)
	}
	credentials, err := pki.LoadCredentials(authority.CertificatePEM(), pair.CertificatePEM, pair.KeyPEM, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return credentials
}

// TestNodesAreRenewed: nodes that get new certificates go on when the former ones
// end, and no call fails; one that gets none is shut out then, and comes back with
// a new one.
func TestNodesAreRenewed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		end := time.Now().Add(time.Minute)
		var cluster *servertest.Cluster
		cluster = servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			if cluster != nil {
				c.Credentials = nodeUntil(t, cluster.Authority(), c.Node, end)
			}
		}})
		operator := cluster.Dial()
		seed(t, operator, "/account/a")
		for _, id := range cluster.IDs() {
			cluster.StopNode(id)
			cluster.StartNode(id)
			cluster.WaitReady(id)
		}
		makeLeader(t, operator, "node1")
		for _, id := range []string{"node1", "node2"} {
			if err := cluster.Node(id).RenewCredentials(nodeUntil(t, cluster.Authority(), id, time.Time{})); err != nil {
				t.Fatal(err)
			}
		}
		follower := cluster.Dial("node2")
		for i := 0; time.Now().Before(end.Add(30 * time.Second)); i++ {
			if _, err := pay(t.Context(), follower, fmt.Sprint("t", i), "/account/a", "1.00"); err != nil {
				t.Errorf("payment %d, %s after the end: %v", i, time.Since(end), err)
			}
			if time.Since(end).Abs() < 5*time.Second {
				wait(t, 250*time.Millisecond)
			} else {
				wait(t, time.Second)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := cluster.Node("node3").Ready(ctx); err == nil || !strings.Contains(err.Error(), "certificate of this node expired") {
			t.Errorf("node3 without a certificate is ready: %v", err)
		}
		if err := cluster.Node("node3").RenewCredentials(nodeUntil(t, cluster.Authority(), "node3", time.Time{})); err != nil {
			t.Fatal(err)
		}
		cluster.WaitReady("node3")
		wantEqualHashes(t, operator, 3)

		if err := cluster.Node("node1").RenewCredentials(nodeUntil(t, cluster.Authority(), "node2", time.Time{})); !errors.Is(err, fault.Invalid) {
			t.Errorf("node1 takes the certificate of node2: %v", err)
		}
	})
}

// TestCallersEndWithTheirCertificate: whoever showed a certificate is told when it
// ends, on open connections and streams too, and is cut off soon after.
func TestCallersEndWithTheirCertificate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		seed(t, cluster.Dial(), "/account/a")
		pair, err := cluster.Authority().IssueOperator("ada", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		end := time.Now().Add(time.Minute).Truncate(time.Second)
		pair = endingAt(t, cluster.Authority(), pair, end)
		conn := wireTo(t, cluster, "node1", &pair)
		ask := func() error {
			_, err := pb.NewLedgerClient(conn).Balance(withHeaders(t.Context(), "acquired-read", "latest"), &pb.BalanceRequest{Path: "/account/a"})
			return fault.FromGRPC(err)
		}
		watch, err := pb.NewAclClient(conn).Watch(t.Context(), &pb.WatchRequest{})
		if err != nil {
			t.Fatal(err)
		}
		for err == nil {
			if time.Now().Before(end) {
				if err := ask(); err != nil {
					t.Fatalf("%s before the end: %v", time.Until(end), err)
				}
			}
			_, err = watch.Recv()
		}
		if late := time.Since(end); late < 0 || late > 6*time.Second || fault.KindOf(fault.FromGRPC(err)) != fault.Unauthenticated {
			t.Errorf("the watch ended %s after the certificate: %v", late, err)
		}
		if err := ask(); !errors.Is(err, fault.Unauthenticated) || !strings.Contains(err.Error(), "certificate expired") {
			t.Errorf("on the open connection: %v", err)
		}
		wait(t, 15*time.Second)
		if err := ask(); !errors.Is(err, fault.Unavailable) {
			t.Errorf("on a new connection: %v", err)
		}
	})
}

// TestExpiryIsAnnounced: the log says for a month that the certificate ends, once a
// day, and each hour in the end.
func TestExpiryIsAnnounced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		authority, err := pki.NewAuthority("test", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		end := time.Now().Add(60*24*time.Hour + time.Minute)
		var counts logCounts
		log := slog.New(counts.count(slog.NewTextHandler(io.Discard, nil)))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go server.WatchCertificate(ctx, nodeUntil(t, authority, "node1", end), log)
		const says = "the certificate of this node expires soon"
		for _, step := range []struct {
			left  time.Duration
			lines int
		}{{30*24*time.Hour + time.Hour, 0}, {29 * 24 * time.Hour, 1}, {10 * 24 * time.Hour, 20}, {47 * time.Hour, 28}, {0, 53}} {
			time.Sleep(time.Until(end.Add(-step.left)))
			synctest.Wait()
			if got := counts.of(says); got != step.lines {
				t.Errorf("%s before the end there are %d lines, want %d", step.left, got, step.lines)
			}
		}
	})
}

// TestPrincipalsHaveShares: a principal that fills its share, by calls that wait and
// through whichever node, leaves the others and operators their places.
func TestPrincipalsHaveShares(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, limited(server.Limits{Calls: 64, PrincipalCalls: 16}))
		operator := cluster.Dial()
		seed(t, operator, "/account/a")
		govern(t, cluster)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		fill := func(name string, streams int) {
			conn, token := wireTo(t, cluster, "node1", nil), workload(t, cluster, name, "View")
			ctx := withHeaders(ctx, bearer(token)...)
			for i := range streams + 1 {
				watch, err := pb.NewAclClient(conn).Watch(ctx, &pb.WatchRequest{})
				if err == nil {
					_, err = watch.Recv()
				}
				if i < streams && err != nil {
					t.Fatalf("watch %d of %s: %v", i, name, err)
				}
				if i == streams {
					wantBusy(t, fault.FromGRPC(err), "")
				}
			}
		}
		for i := range 3 {
			fill(fmt.Sprint("/workload/w", i), 16)
			if _, err := pb.NewLedgerClient(wireTo(t, cluster, "node1", nil)).Balance(
				withHeaders(ctx, bearer(workload(t, cluster, fmt.Sprint("/workload/other", i), "View"))...), &pb.BalanceRequest{Path: "/account/a"}); errors.Is(fault.FromGRPC(err), fault.Unavailable) {
				t.Errorf("beside %d that watch: %v", i+1, err)
			}
		}
		fill("/workload/last", 15) // the last place is for operators
		credits(t, cluster.Dial("node1"), client.Latest, "/account/a")
	})
}

// TestStrangeIndexEndsSoon: a read that claims to have seen what nobody has seen does
// not wait until its deadline.
func TestStrangeIndexEndsSoon(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		seed(t, cluster.Dial(), "/account/a")
		pair, err := cluster.Authority().IssueOperator("ada", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		ledger := pb.NewLedgerClient(wireTo(t, cluster, "node1", &pair))
		for _, mode := range []string{"seen", "latest"} {
			begin := time.Now()
			_, err := ledger.Balance(withHeaders(t.Context(), "acquired-read", mode, "acquired-seen", "1000000"), &pb.BalanceRequest{Path: "/account/a"})
			if took := time.Since(begin); took > 4*time.Second || !errors.Is(fault.FromGRPC(err), fault.Unavailable) {
				t.Errorf("%s: after %s: %v", mode, took, err)
			}
		}
	})
}
