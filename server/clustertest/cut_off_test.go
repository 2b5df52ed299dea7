//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// pastVouching is just over the time for which a node answers access checks without the cluster.
const pastVouching = 10*time.Second + time.Millisecond

var viewRoot = &pb.CheckRequest{Operation: "View", Path: "/"}

// despiteCuts makes a client reach the nodes that are cut off from each other.
func despiteCuts(cluster *servertest.Cluster, config client.Config) client.Config {
	config.Dialer = func(ctx context.Context, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		return cluster.Local(host)(ctx, address)
	}
	return config
}

// wantVouching asks a node about access in every way, and checks whether it answers.
func wantVouching(ctx context.Context, t *testing.T, node grpc.ClientConnInterface, want bool) {
	t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	acl, identity, project := pb.NewAclClient(node), pb.NewIdentityClient(node), pb.NewProjectClient(node)
	errs := make(map[string]error)
	_, errs["Check"] = acl.Check(ctx, viewRoot)
	_, errs["CheckMany"] = acl.CheckMany(ctx, &pb.CheckManyRequest{})
	_, errs["Capabilities"] = acl.Capabilities(ctx, &pb.CapabilitiesRequest{Path: "/"})
	_, errs["Inspect"] = identity.Inspect(ctx, &pb.InspectRequest{})
	_, errs["Whoami"] = identity.Whoami(ctx, &pb.WhoamiRequest{})
	_, errs["May"] = project.May(ctx, &pb.MayRequest{})
	_, errs["RolesOf"] = project.RolesOf(ctx, &pb.RolesOfRequest{})
	checks, err := acl.CheckStream(ctx)
	if err != nil {
		t.Fatal(err)
	}
	_ = checks.Send(&pb.CheckManyRequest{}) // Recv reports any error
	_, errs["CheckStream"] = checks.Recv()
	for name, err := range errs {
		if errors.Is(err, fault.Unavailable) == want {
			t.Errorf("%s: got %v, want an answer: %v", name, err, want)
		}
	}
	body, _ := proto.Marshal(viewRoot)
	batch, err := pb.NewBatchClient(node).Read(ctx, &pb.BatchRequest{Calls: []*pb.BatchCall{{Command: "acl.check", Body: body}}})
	if err != nil || (batch.Answers[0].Fault == nil) != want {
		t.Errorf("Check in a batch: got %v, %v, want an answer: %v", batch, err, want)
	}
}

func TestCutOffNodeStopsVouching(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) { c.Standby = c.Node == standbyID }})
		c, ctx := cluster.Dial(), client.WithRead(t.Context(), client.Seen)
		seed(t, c, "/account/a")
		cluster.StartNode(standbyID)
		cluster.WaitReady(standbyID)
		for _, id := range []string{standbyID, followerOf(t, cluster, c), leaderOf(t, c)} {
			t.Log("cutting off", id)
			wait(t, time.Second)
			dial := func() grpc.ClientConnInterface {
				return cluster.DialConfig(despiteCuts(cluster, cluster.Config(id))).Node(servertest.Address(id))
			}
			node := dial()
			cluster.Cut(id)
			wait(t, 8*time.Second) // longer than an election
			wantVouching(ctx, t, node, true)
			wait(t, pastVouching-8*time.Second)
			wantVouching(ctx, t, node, false)

			cluster.StopNode(id)
			cluster.StartNode(id)
			node = dial()
			wantVouching(ctx, t, node, false)
			wantVouching(client.WithRead(ctx, client.Any), t, node, true)
			if _, err := pb.NewClusterClient(node).Status(ctx, &pb.StatusRequest{}); err != nil {
				t.Errorf("status without a quorum: %v", err)
			}

			cluster.Heal(id)
			cluster.WaitReady(id)
			catchUp(t, cluster, id)
			wantVouching(ctx, t, node, true)
		}
	})
}

func TestClientsLeaveACutOffNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		ctx := client.WithRead(t.Context(), client.Seen)
		cluster.Principal(rosa)
		asRosa := client.WithToken(ctx, cluster.Credential(rosa).Token)
		away, leader := followerOf(t, cluster, cluster.Operator()), leaderOf(t, cluster.Operator())
		catchUp(t, cluster, away)

		listed := despiteCuts(cluster, cluster.Config(away, leader))
		alias := listed
		alias.Addresses, alias.FixedAddresses = []string{"alias:7400"}, false
		alias.Dialer = func(ctx context.Context, address string) (net.Conn, error) {
			return listed.Dialer(ctx, strings.Replace(address, "alias", away, 1))
		}
		var backend atomic.Pointer[string]
		backend.Store(&away)
		balanced := cluster.Config("balancer")
		balanced.Dialer = func(ctx context.Context, _ string) (net.Conn, error) {
			return listed.Dialer(ctx, servertest.Address(*backend.Load()))
		}
		clients := make(map[string]*client.Client)
		for name, config := range map[string]client.Config{"list": listed, "alias": alias, "load balancer": balanced, "busy": balanced} {
			clients[name] = cluster.DialConfig(config)
			me, err := clients[name].Identity.Whoami(asRosa, &pb.WhoamiRequest{})
			if me.GetPrincipal() != rosa {
				t.Fatalf("%s: got %v, %v, want %s", name, me, err, rosa)
			}
		}
		writer, service := cluster.DialConfig(balanced), cluster.DialConfig(alias)
		watcher := cluster.DialConfig(listed)
		request := &pb.WatchRequest{After: watcher.Index(), Under: "/user"}
		watch, err := watcher.Acl.Watch(t.Context(), request) // the default level has the same limit
		if err != nil {
			t.Fatal(err)
		}
		// A long call keeps the connection to the cut-off node in use.
		long, err := clients["busy"].Acl.CheckStream(client.WithRead(ctx, client.Any))
		if err != nil {
			t.Fatal(err)
		}

		synctest.Wait() // the watch has begun
		cluster.Cut(away)
		cut := time.Now()
		backend.Store(&leader)
		cluster.Change(servertest.Remove(rosa))
		for err == nil && time.Since(cut) < time.Minute {
			_, err = watch.Recv()
		}
		if !errors.Is(err, fault.Unavailable) || time.Since(cut) > 17*time.Second {
			t.Fatalf("watch: got %v after %s, want unavailable within 17s", err, time.Since(cut))
		}
		watch, err = watcher.Acl.Watch(ctx, request)
		if err != nil {
			t.Fatal(err)
		}
		if page, err := watch.Recv(); len(page.GetEvents()) == 0 {
			t.Errorf("the next watch: got %v, %v, want the removal", page, err)
		}
		for name, c := range clients {
			if _, err := c.Identity.Whoami(asRosa, &pb.WhoamiRequest{}); !errors.Is(err, fault.Unauthenticated) {
				t.Errorf("%s: got %v for a removed user, want unauthenticated", name, err)
			}
		}
		if _, err := writer.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: soldResource}); err != nil {
			t.Errorf("a client that only writes: %v", err)
		}
		if _, err := service.Identity.Authenticate(ctx, &pb.AuthenticateRequest{Resource: soldResource}); deniedReason(err) != "credential" {
			t.Errorf("a client that only authenticates: got %v, want a bad credential", err)
		}
		_ = long.Send(&pb.CheckManyRequest{Paths: []string{"/"}, Operations: []string{"View"}}) // Recv reports any error
		if _, err := long.Recv(); err != nil {
			t.Errorf("the long call: got %v, want it to continue", err)
		}
		_ = clients["busy"].Close()
		if _, err := long.Recv(); !errors.Is(err, fault.Unavailable) {
			t.Errorf("the long call of a closed client: got %v, want unavailable", err)
		}
	})
}

func TestWhatWorksWithoutAQuorum(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		certificate := webCertificate(t)
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			c.HTTPS = &server.HTTPSConfig{Listen: c.Node + ":7404", URL: console, Certificate: certificate}
			c.AuthenticateMonitoring = true
		}})
		c, ctx := cluster.DialConfig(despiteCuts(cluster, cluster.Config("node1"))), t.Context()
		seed(t, c, "/account/a")
		govern(t, cluster)
		cluster.Principal(rosa, roleFor("View"), roleFor("Read"), roleFor("Admin"))
		if _, err := c.Identity.SetPassword(ctx, &pb.SetPasswordRequest{Principal: rosa, Password: rosasWords}); err != nil {
			t.Fatal(err)
		}
		bearer := "Bearer " + cluster.Credential(rosa).Token
		b := newBrowser(t, cluster, "node1", certificate)
		b.want("login", b.login(rosa, rosasWords, "", "/"), http.StatusSeeOther, "")
		catchUp(t, cluster, "node1")
		cluster.Cut("node1")
		wait(t, pastVouching)

		b.want("home page", b.send("/", nil), http.StatusServiceUnavailable, "")
		b.want("cluster page", b.send("/cluster", nil), http.StatusOK, "node1")
		for path, status := range map[string]int{"/healthz": 200, "/metrics": 200, "/v1/acl/check?operation=View&path=/": 503, "/dav/lab/file": 503} {
			b.want(path, b.send(path, nil, "Authorization", bearer), status, "")
		}

		// Checks that keep retrying must not hold up the other reads of their client.
		var checks sync.WaitGroup
		defer checks.Wait()
		limited, cancel := context.WithTimeout(client.WithRead(ctx, client.Seen), time.Second)
		defer cancel()
		for range 4 {
			checks.Go(func() { _, _ = c.Acl.Check(limited, viewRoot) })
		}
		synctest.Wait()
		if _, err := c.Ledger.Balance(limited, &pb.BalanceRequest{Path: "/account/a"}); err != nil {
			t.Errorf("balance without a quorum: %v", err)
		}
	})
}
