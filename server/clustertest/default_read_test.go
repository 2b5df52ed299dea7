//go:build !quick

package clustertest

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// The leader acknowledges each change before the follower that is asked has applied it.
func TestDefaultReadsSeeAChangeAtAnotherNode(t *testing.T) {
	asPlainCaller(t, func(t *testing.T, p *plainCaller) {
		goClient := p.cluster.Dial(p.node)
		findsWithClient := func(path string) bool {
			res, _ := goClient.Acl.Check(t.Context(), &pb.CheckRequest{Operation: "View", Path: path})
			return res.GetAllowed()
		}
		atLeader := p.cluster.Dial(leaderOf(t, goClient))
		for way, finds := range []func(string) bool{p.finds, p.findsInBatch, p.findsOverREST, p.openStream(), findsWithClient} {
			path := fmt.Sprint("/data/", way)
			succeeds(t)(atLeader.Acl.Change(t.Context(), creationOf(path)))
			if !finds(path) {
				t.Errorf("read %d misses the creation", way)
			}
			succeeds(t)(atLeader.Acl.Change(t.Context(), &pb.ChangeRequest{Changes: []*pb.Change{servertest.Remove(path)}}))
			if finds(path) {
				t.Errorf("read %d misses the removal", way)
			}
		}
	})
}

func TestKeyRemovedAtAnotherNodeIsRefused(t *testing.T) {
	asPlainCaller(t, func(t *testing.T, p *plainCaller) {
		rest := overHTTPS(t, p.cluster, p.node, nil)
		atLeader := p.cluster.Dial(leaderOf(t, p.cluster.Operator()))
		for _, route := range [][2]string{
			{"GET", "/v1/identity/whoami"}, {"GET", describeRoot}, {"GET", "/v1/cluster/status"}, {"GET", "/v1/ledger/document-keys"},
			{"GET", "/drive/none/file"}, {"PROPFIND", "/dav/"},
		} {
			key := newAccessKey(t, atLeader, rosa)
			status := func() int {
				return rest.ask(route[0], route[1], nil, "Authorization", basicHeader(key), "Depth", "0").status
			}
			if got := status(); got == http.StatusUnauthorized {
				t.Errorf("%s refuses a new key", route)
			}
			succeeds(t)(atLeader.Identity.RemoveAccessKey(t.Context(), &pb.RemoveAccessKeyRequest{Principal: rosa, Id: key.Id}))
			if got := status(); got != http.StatusUnauthorized {
				t.Errorf("%s with a removed key: got status %d, want 401", route, got)
			}
		}
	})
}

func TestDefaultReadsRequireAQuorum(t *testing.T) {
	asPlainCaller(t, func(t *testing.T, p *plainCaller) {
		p.cutOffAfter(func() {})
		p.wantNoOldReads()
		err := p.rest.ask("GET", describeRoot, nil).fault()
		if !errors.Is(err, fault.Unavailable) || !strings.Contains(err.Error(), "--read seen or --read any") {
			t.Errorf("got %v, want a refusal that names the weaker levels", err)
		}
		p.wantAnswerWithin(0, describeRoot, "Acquired-Read", "seen")

		for _, call := range []string{"cluster/status", "cluster/members", "cluster/paused", "identity/signing-keys", "ledger/document-keys"} {
			p.wantAnswerWithin(0, "/v1/"+call)
		}
		c := p.cluster.DialConfig(despiteCuts(p.cluster, p.cluster.Config(p.node)))
		succeeds(t)(c.Cluster.Doctor(t.Context(), &pb.DoctorRequest{}))
		succeeds(t)(c.Cluster.Hash(t.Context(), &pb.HashRequest{}))
		succeeds(t)(c.Identity.SigningKeys(t.Context(), &pb.SigningKeysRequest{}))
		succeeds(t)(c.Ledger.DocumentKeys(t.Context(), &pb.DocumentKeysRequest{}))
		succeeds(t)(c.Cluster.Status(client.WithRead(t.Context(), client.Latest), &pb.StatusRequest{})) // as the command line does
		if err := p.rest.ask("GET", "/v1/ledger/document-keys", nil, "Acquired-Read", "latest").fault(); !errors.Is(err, fault.Unavailable) {
			t.Errorf("the latest keys: got %v, want them unavailable", err)
		}

		// A watcher that reopens its stream at once must not spin.
		began := time.Now()
		watch, err := c.Acl.Watch(t.Context(), &pb.WatchRequest{})
		if err == nil {
			_, err = watch.Recv()
		}
		if !errors.Is(err, fault.Unavailable) || time.Since(began) == 0 {
			t.Errorf("a watch: got %v after %s, want it unavailable after a pause", err, time.Since(began))
		}
	})
}

func TestCheckStreamOutlivesALeader(t *testing.T) {
	asPlainCaller(t, func(t *testing.T, p *plainCaller) {
		c := p.cluster.Dial(p.node)
		checks, err := c.Acl.CheckStream(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		p.cluster.End(leaderOf(t, c))
		_ = checks.Send(&pb.CheckManyRequest{Paths: []string{"/"}, Operations: []string{"View"}}) // Recv reports any error
		succeeds(t)(checks.Recv())
	})
}

func TestConsolePageConfirmsOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		certificate := webCertificate(t)
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			withHTTP(c)
			c.HTTPS = &server.HTTPSConfig{Listen: c.Node + ":7404", URL: console, Certificate: certificate}
		}})
		leader, follower := leaderOf(t, cluster.Operator()), followerOf(t, cluster, cluster.Operator())
		atLeader := cluster.Dial(leader)
		cluster.Principal(rosa)
		succeeds(t)(atLeader.Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: rosa, Password: rosasWords}))
		b := newBrowser(t, cluster, follower, certificate)
		b.want("login", b.login(rosa, rosasWords, "", "/"), http.StatusSeeOther, "")
		catchUp(t, cluster, follower)

		// No virtual time passes, so the nodes do not probe the leader by themselves.
		confirmations := func() float64 {
			synctest.Wait()
			return metric(t, cluster, leader, "acquired_call_seconds_count", "ReadIndex")
		}
		for _, page := range []string{"/", "/me", "/search?q=rosa"} {
			before := confirmations()
			b.want(page, b.send(page, nil), http.StatusOK, "")
			if got := confirmations() - before; got != 1 {
				t.Errorf("%s: got %v confirmations, want 1", page, got)
			}
		}

		succeeds(t)(atLeader.Identity.Revoke(t.Context(), &pb.RevokeRequest{Principal: rosa}))
		b.want("a revoked session", b.send("/me", nil), http.StatusSeeOther, "/login")
	})
}
