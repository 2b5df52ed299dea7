//go:build !quick

package clustertest

import (
	"context"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"acquired/client"
	"acquired/client/contextfile"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

// learning returns the configuration of a client that learns the members, and keeps them in a new directory.
func learning(t *testing.T, cluster *servertest.Cluster, nodes ...string) client.Config {
	config := cluster.Config(nodes...)
	config.FixedAddresses, config.MembersDir = false, t.TempDir()
	return config
}

// dropping makes the connections to some addresses hang, as behind a firewall, and counts them.
func dropping(config *client.Config, dropped func(address string) bool) *atomic.Int64 {
	count, dial := new(atomic.Int64), config.Dialer
	config.Dialer = func(ctx context.Context, address string) (net.Conn, error) {
		if !dropped(address) {
			return dial(ctx, address)
		}
		count.Add(1)
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return count
}

func TestClientFollowsReplacedNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		all := []string{"node1", "node2", "node3"}
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			if c.Node != "node1" {
				c.InitialNodes = all // whom it asks: it has no gossip
			}
		}})
		operator := cluster.Dial(all...)
		seed(t, operator, "/account/a")
		config := learning(t, cluster, "node1")
		idle := cluster.DialConfig(config)
		for i, id := range all[1:] {
			cluster.StartNode(id)
			waitFor(t, operator, hasSuffrage(id, "voter"))
			wait(t, 25*time.Second) // an idle client asks within 20
			if _, err := operator.Cluster.Leave(t.Context(), &pb.LeaveRequest{Id: all[i]}); err != nil {
				t.Fatal(err)
			}
			<-cluster.Left(all[i])
			cluster.StopNode(all[i])
		}
		if _, err := pay(t.Context(), idle, "t1", "/account/a", "1.00"); err != nil {
			t.Fatalf("a client that was idle meanwhile: %v", err)
		}
		idle.Close()

		// A new process goes straight to a member.
		attempts := dropping(&config, func(address string) bool { return address != servertest.Address("node3") })
		if _, err := pay(t.Context(), cluster.DialConfig(config), "t2", "/account/a", "1.00"); err != nil || attempts.Load() > 0 {
			t.Errorf("after a restart: got %v and %d attempts at former members, want none", err, attempts.Load())
		}
		file := contextfile.File{Cluster: config.Cluster, Addresses: config.Addresses}
		if got, want := file.CurrentAddresses(config.MembersDir), []string{servertest.Address("node3")}; !slices.Equal(got, want) {
			t.Errorf("a new context gets the addresses %v, want %v", got, want)
		}

		// A context with other addresses may be meant for a copy of the cluster.
		file.Addresses = []string{"copy:7400"}
		if got := file.ReadMembers(config.MembersDir); len(got.Addresses) > 0 {
			t.Errorf("a context with other addresses knows %v, want nothing", got)
		}
	})
}

func TestWaitingClientFollowsANodeThatLeavesAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		all := []string{"node1", "node2"}
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			if c.Node != "node1" {
				c.InitialNodes = all
			}
		}})
		ctx, operator := t.Context(), cluster.Dial(all...)
		if _, err := operator.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: "/queue/short"}); err != nil {
			t.Fatal(err)
		}
		worker := cluster.DialConfig(learning(t, cluster, "node1"))
		joined, err := worker.Job.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{"/queue/short"}})
		if err != nil {
			t.Fatal(err)
		}
		waited := make(chan error)
		go func() {
			_, err := worker.Job.Wait(ctx, &pb.WaitForJobsRequest{Worker: joined.Worker, Seconds: 15})
			waited <- err
		}()
		began := time.Now()
		cluster.StartNode("node2")
		waitFor(t, operator, hasSuffrage("node2", "voter"))
		if _, err := operator.Cluster.Leave(ctx, &pb.LeaveRequest{Id: "node1"}); err != nil {
			t.Fatal(err)
		}
		<-cluster.Left("node1")
		cluster.StopNode("node1")
		if took := time.Since(began); took >= 10*time.Second {
			t.Fatalf("the node was replaced in %v of virtual time, in which an idle client asks for the members", took)
		}
		if err := <-waited; err != nil {
			t.Errorf("the call did not move to the new node: %v", err)
		}
	})
}

func TestClientKeepsItsLoadBalancer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const balancer = "balancer:443"
		cluster := servertest.Start(t, servertest.Options{})
		seed(t, cluster.Operator(), "/account/a")
		leader := leaderOf(t, cluster.Operator())
		config := learning(t, cluster)
		direct := config.Dialer
		config.Addresses = []string{balancer}
		config.Dialer = func(ctx context.Context, _ string) (net.Conn, error) { return direct(ctx, servertest.Address(leader)) }
		attempts := dropping(&config, func(address string) bool { return address != balancer })
		c := cluster.DialConfig(config)

		cluster.Cut("client")
		time.AfterFunc(3*time.Second, func() { cluster.Heal("client") })
		if _, err := pay(t.Context(), c, "t1", "/account/a", "1.00"); err != nil || attempts.Load() == 0 {
			t.Fatalf("across an outage of the balancer: got %v after %d attempts at members, want success after some", err, attempts.Load())
		}
		c.Close()

		attempts.Store(0)
		if got := credits(t, cluster.DialConfig(config), client.Latest, "/account/a"); got != "1.00" || attempts.Load() > 0 {
			t.Errorf("after a restart: got %s after %d attempts at members, want 1.00 after none", got, attempts.Load())
		}
		file := contextfile.File{Cluster: config.Cluster, Addresses: config.Addresses}
		if got := file.CurrentAddresses(config.MembersDir); !slices.Equal(got, config.Addresses) {
			t.Errorf("a new context gets the addresses %v, want only the balancer", got)
		}

		// A client works without a place for what it learns.
		config.MembersDir = os.DevNull
		credits(t, cluster.DialConfig(config), client.Latest, "/account/a")
	})
}

func TestMembersAreToldOnlyToAuthenticatedCallers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		cluster.Principal("/user/ada")
		cluster.Principal("/user/revoked")
		revoked := cluster.As("/user/revoked")
		if _, err := cluster.Operator().Identity.Revoke(t.Context(), &pb.RevokeRequest{Principal: "/user/revoked"}); err != nil {
			t.Fatal(err)
		}
		for name, test := range map[string]struct {
			client *client.Client
			told   bool
		}{"a user": {cluster.As("/user/ada"), true}, "a revoked user": {revoked, false}, "a stranger": {cluster.DialConfig(cluster.Bearer("")), false}} {
			var header metadata.MD
			ctx := metadata.AppendToOutgoingContext(t.Context(), "acquired-members", "grpc")
			_, _ = test.client.Identity.Inspect(ctx, &pb.InspectRequest{}, grpc.Header(&header))
			if got := header.Get("acquired-members"); len(got) > 0 != test.told {
				t.Errorf("%s is told %v, want it told: %t", name, got, test.told)
			}
		}
	})
}
