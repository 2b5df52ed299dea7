package clustertest

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/emptypb"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// sent makes one call of any method with bytes for a message, and gives its fault.
func (c *caller) sent(ctx context.Context, name string, b []byte) error {
	ctx, cancel := context.WithTimeout(withHeaders(ctx, c.pairs...), 10*time.Second)
	defer cancel()
	stream, err := c.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, name, grpc.ForceCodec(rawCodec{}))
	if err != nil {
		return fault.FromGRPC(err)
	}
	_ = stream.SendMsg(b) // the answer says what is wrong
	_ = stream.CloseSend()
	return fault.FromGRPC(stream.RecvMsg(new(emptypb.Empty)))
}

// TestEveryCallIsGuarded: each call of the .proto goes through the same guards, whether a
// definition or a method answers it, and writes alone go to the leader.
func TestEveryCallIsGuarded(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var logs hostileLogs
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			logs.configure(c)
			c.Limits = server.Limits{Calls: 64, PrincipalCalls: 4}
		}})
		leader := leaderOf(t, cluster.Operator())
		follower := followerOf(t, cluster, cluster.Operator())
		greedy := workload(t, cluster, "/workload/greedy")
		for _, node := range []string{leader, follower} {
			who := newCallers(t, cluster, node)
			full := who.withToken("a workload that has its share", greedy)
			for range 4 {
				if _, err := pb.NewAclClient(full.conn).Watch(withHeaders(t.Context(), full.pairs...), &pb.WatchRequest{}); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
			pair, err := cluster.Authority().IssueOperator("operator", time.Now())
			if err != nil {
				t.Fatal(err)
			}
			announced := framesTo(t, cluster, node, &pair)
			for name, m := range methodsIn("acquired.v1") {
				if err := who.powerless.sent(t.Context(), name, withSecrets(m.Input())); err != nil && strings.Contains(err.Error(), theSecret) {
					t.Errorf("%s says a secret: %v", name, err)
				}
				share := answer{fault.Unavailable, "4 calls by /workload/greedy are in progress"}
				unproved := answer{fault.Unauthenticated, ""}
				if c, _ := api.Find(name); c.Open { // it asks for no proof, and has places of its own
					share = answer{fault.Unauthenticated, "login refused:"}
				}
				if name == pb.Identity_AskLogin_FullMethodName {
					share = answer{fault.Invalid, "a login's label"}
					unproved = share
				}
				tooLarge, malformed := answer{fault.Exhausted, "larger than max"}, answer{fault.Invalid, string(m.Input().Name()) + ": the request is malformed"}
				takesSnapshot := name == pb.Cluster_RestoreSnapshot_FullMethodName || name == pb.Cluster_PreviewRestore_FullMethodName
				if takesSnapshot && node != leader { // it is refused before a message comes
					tooLarge, malformed = answer{fault.Unavailable, "not the leader"}, answer{fault.Unavailable, "not the leader"}
				}
				if err := fault.FromGRPC(announced.send(t.Context(), name, server.MaxMessage+1, nil)); !tooLarge.is(err) {
					t.Errorf("%s at %s with a message that is too large: %v (%s), want %v", name, node, err, fault.KindOf(err), tooLarge)
				}
				for _, test := range []struct {
					by      *caller
					message []byte
					want    answer
				}{
					{who.nobody, nil, unproved},
					{full, nil, share},
					{who.operator, []byte{0xff}, malformed},
				} {
					if err := test.by.sent(t.Context(), name, test.message); !test.want.is(err) {
						t.Errorf("%s at %s by %s with %d bytes: %v (%s), want %v", name, node, test.by.name, len(test.message), err, fault.KindOf(err), test.want)
					}
				}
			}
		}
		// An empty batch is refused at once, and only a call without a method is logged under the name of its batch.
		batches := pb.NewBatchClient(cluster.Dial(follower).Node(servertest.Address(follower)))
		if _, err := batches.Execute(t.Context(), &pb.BatchRequest{Calls: []*pb.BatchCall{{Command: "none", RequestId: "r"}}}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		logs.check(t, theSecret)
		handed := logs.handedOn(t, leader, follower)
		for name, m := range methodsIn("acquired.v1") {
			c, _ := api.Find(name)
			got := handed[name]
			want := !c.Read && !c.Open && !m.IsStreamingClient()
			if name == pb.Usage_SlurmJobs_FullMethodName { // only the leader knows the jobs that wait
				want = true
			}
			if got != want {
				t.Errorf("%s went from a follower to the leader: %t, want %t", name, got, want)
			}
		}
	})
}

const theSecret = "sEcReT-that-nobody-may-read"

// withSecrets gives an encoded message whose secret fields are set.
func withSecrets(of protoreflect.MessageDescriptor) []byte {
	m := dynamicpb.NewMessage(of)
	for i := range of.Fields().Len() {
		f := of.Fields().Get(i)
		if options, _ := f.Options().(*descriptorpb.FieldOptions); !options.GetDebugRedact() {
			continue
		}
		if f.Kind() == protoreflect.BytesKind {
			m.Set(f, protoreflect.ValueOfBytes([]byte(theSecret)))
		} else {
			m.Set(f, protoreflect.ValueOfString(theSecret))
		}
	}
	b, err := proto.Marshal(m)
	if err != nil {
		panic(err)
	}
	return b
}

// handedOn returns the methods that one node forwarded to another.
func (l *hostileLogs) handedOn(t *testing.T, to, from string) map[string]bool {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	methods := make(map[string]bool)
	for line := range strings.Lines(l.json.String()) {
		var record struct{ Self, Node, Method string }
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			t.Fatal(err)
		}
		if record.Self == to && record.Node == from {
			methods[record.Method] = true
		}
	}
	return methods
}
