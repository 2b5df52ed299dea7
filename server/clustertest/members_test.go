//go:build !quick

package clustertest

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/fsm"
	"acquired/fsm/core/command"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

// speakAs gives a connection to a node with a new certificate of another.
func speakAs(t *testing.T, cluster *servertest.Cluster, as, to string) *grpc.ClientConn {
	t.Helper()
	pair, err := cluster.Authority().IssueNode(as, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return wireTo(t, cluster, to, &pair)
}

// forwards asks for a new asset in the name of an operator that there is not.
func forwards(ctx context.Context, t *testing.T, conn *grpc.ClientConn, code string) error {
	t.Helper()
	caller, err := proto.Marshal(fsm.EncodeCaller(&command.Caller{
		Principal: "/user/nobody", Operator: true, Method: command.ByCertificate, Issued: time.Now().UnixNano(),
	}))
	if err != nil {
		t.Fatal(err)
	}
	ctx = metadata.AppendToOutgoingContext(ctx, "acquired-caller-bin", string(caller), "acquired-request-id", code)
	_, err = pb.NewLedgerClient(conn).CreateAsset(ctx, &pb.CreateAssetRequest{Code: code, Scale: 2})
	return fault.FromGRPC(err)
}

// TestWhoIsNoMember: a node that was taken out, or never was in, speaks for nobody,
// whatever its certificate says, until it is a member again.
func TestWhoIsNoMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		c := cluster.Dial()
		leader := leaderOf(t, c)
		gone := followerOf(t, cluster, c)
		if err := forwards(t.Context(), t, speakAs(t, cluster, gone, leader), "BEFORE"); err != nil {
			t.Errorf("a member forwards: %v", err)
		}
		if _, err := c.Cluster.Leave(t.Context(), &pb.LeaveRequest{Id: gone}); err != nil {
			t.Fatal(err)
		}
		<-cluster.Left(gone)
		cluster.StopNode(gone)
		wait(t, 5*time.Second)
		none := answer{fault.Unavailable, "is not a member"}
		for _, as := range []string{gone, "node9"} {
			for _, id := range cluster.IDs() {
				if id == gone {
					continue
				}
				conn := speakAs(t, cluster, as, id)
				if err := forwards(t.Context(), t, conn, "EVIL"); !none.is(err) {
					t.Errorf("%s forwards to %s: %v, want %v", as, id, err, none)
				}
				peer := statev1.NewPeerClient(conn)
				if _, err := peer.Hello(t.Context(), &statev1.HelloRequest{}); err != nil {
					t.Errorf("%s greets %s: %v", as, id, err)
				}
				if _, err := peer.Leave(t.Context(), &statev1.PeerLeaveRequest{}); !none.is(fault.FromGRPC(err)) {
					t.Errorf("%s tells %s to leave: %v, want %v", as, id, err, none)
				}
				if err := appendAs(t, cluster, as, id); err == nil {
					t.Errorf("%s appends to the log of %s", as, id)
				}
			}
		}
		if now := leaderOf(t, c); now != leader {
			t.Errorf("%s leads after that, want %s still", now, leader)
		}
		if _, err := c.Cluster.Admit(t.Context(), &pb.AdmitRequest{Id: gone}); err != nil {
			t.Fatal(err)
		}
		cluster.StartNode(gone)
		waitFor(t, c, func(s *pb.StatusResponse) bool { return statusOf(s, gone).Suffrage == "voter" })
		if err := forwards(t.Context(), t, speakAs(t, cluster, gone, leaderOf(t, c)), "AFTER"); err != nil {
			t.Errorf("a member that came back forwards: %v", err)
		}
		wantEqualHashes(t, c, 3)
	})
}

// appendAs speaks raft to a node with a new certificate of another: as the leader of
// a term that is far ahead. It gives nil if the node heard it.
func appendAs(t *testing.T, cluster *servertest.Cluster, as, to string) error {
	t.Helper()
	pair, err := cluster.Authority().IssueNode(as, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	credentials, err := pki.LoadCredentials(cluster.Authority().CertificatePEM(), pair.CertificatePEM, pair.KeyPEM, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	listener := bufconn.Listen(1)
	transport := raft.NewNetworkTransport(raftCaller{listener, cluster, credentials}, 1, time.Second, io.Discard)
	defer transport.Close()
	return transport.AppendEntries(raft.ServerID(to), raft.ServerAddress(to), &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(as), Addr: []byte(as)}, Term: 1000,
	}, &raft.AppendEntriesResponse{})
}

// raftCaller is a raft.StreamLayer that only calls.
type raftCaller struct {
	net.Listener
	cluster     *servertest.Cluster
	credentials *pki.Credentials
}

func (c raftCaller) Dial(node raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	raw, err := c.cluster.Local(string(node))(ctx, servertest.Address(string(node)))
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, c.credentials.RaftClientTLS(string(node)))
	return conn, conn.HandshakeContext(ctx)
}

// TestFollowerBehindTheConfiguration: a follower that was away hears a leader that
// became a member meanwhile, though all that it knew are gone.
func TestFollowerBehindTheConfiguration(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		all := []string{"node1", "node2", "node3", "node4", "node5"}
		cluster := servertest.Start(t, servertest.Options{Configure: func(config *server.Config) {
			if !slices.Contains(config.InitialNodes, config.Node) {
				config.InitialNodes = all // whom it asks: it has no gossip
			}
		}})
		c := cluster.Dial(all...)
		seed(t, c, "/account/a")
		cluster.StopNode("node3")
		for i, id := range []string{"node4", "node5"} {
			cluster.StartNode(id)
			waitFor(t, c, func(s *pb.StatusResponse) bool { return statusOf(s, id).Suffrage == "voter" })
			old := cluster.IDs()[i]
			if _, err := c.Cluster.Leave(t.Context(), &pb.LeaveRequest{Id: old}); err != nil {
				t.Fatal(err)
			}
			<-cluster.Left(old)
			cluster.StopNode(old)
		}
		if _, err := pay(t.Context(), c, "t1", "/account/a", "1.00"); err != nil {
			t.Fatal(err)
		}
		cluster.StartNode("node3")
		waitFor(t, c, func(s *pb.StatusResponse) bool { n := statusOf(s, "node3"); return n.Healthy && n.Lag == 0 })
		wantEqualHashes(t, c, 3)
		if got := credits(t, cluster.Dial("node3"), client.Latest, "/account/a"); got != "1.00" {
			t.Errorf("credits on the node that was away are %s, want 1.00", got)
		}
	})
}
