package released

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"acquired/proto/api"
)

// Sites run `cluster upgrade --check` against their old nodes. No later agent serves those formats, so an oldNode
// stands in for them, with the answers that a released agent gave on the same data.

// lastFormatServingAll is the last release whose agent serves the data of every earlier format.
const lastFormatServingAll = 9

// An oldNode is a gRPC server that answers reads from a recording.
type oldNode struct {
	t *testing.T
	// agent is set only while the answers are recorded.
	agent grpc.ClientConnInterface

	mutex sync.Mutex
	// answers are keyed by the method and the encoded request.
	answers map[string]oldAnswer
}

// An oldAnswer is an encoded response, or an encoded gRPC status.
type oldAnswer struct {
	Response []byte `json:"response,omitempty"`
	Status   []byte `json:"status,omitempty"`
}

// openWithOldNode returns today's command line on a recorded cluster, whose only node is an oldNode.
// With -record, it records the answers if they are missing.
func openWithOldNode(t *testing.T, release, file string) terminal {
	t.Helper()
	x := unpackCluster(t, filepath.Join(release, file))
	node := &oldNode{t: t, answers: make(map[string]oldAnswer)}
	answersFile := filepath.Join(release, strings.TrimSuffix(file, ".tar.gz")+".check.json")
	content, err := os.ReadFile(answersFile)
	if errors.Is(err, fs.ErrNotExist) && *record {
		serving := releaseOf(t, int(max(formatOf(t, release), lastFormatServingAll)))
		x.with(releasedProgramAt(t, serving, packedAt(t, x.cluster.Dir))).start(x.node())
		node.agent = x.cluster.Dial().Node(x.node().Address())
		t.Cleanup(func() { node.save(answersFile) })
	} else if err := errors.Join(err, json.Unmarshal(content, &node.answers)); err != nil {
		t.Fatal(err)
	}

	address := node.serve(x.path("node1"))
	x.save(t, "old.context", fmt.Sprintf("umask 077; sed s/%s/%s/ operator.context", x.node().Address(), address))
	x.env = append(x.env, "ACQUIRED_CONTEXT=./old.context")
	return x
}

// serve listens with the certificate in a node's directory until the test ends.
func (n *oldNode) serve(nodeDir string) (address string) {
	certificate, err := tls.LoadX509KeyPair(filepath.Join(nodeDir, "node.crt"), filepath.Join(nodeDir, "node.key"))
	if err != nil {
		n.t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		n.t.Fatal(err)
	}
	server := grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(&certificate)), grpc.UnknownServiceHandler(n.handle))
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	go server.Serve(listener)
	n.t.Cleanup(server.Stop)
	return listener.Addr().String()
}

// handle answers one call. An Empty carries any message unchanged, as its unknown fields.
func (n *oldNode) handle(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	if call, _ := api.Find(method); !call.Read {
		n.t.Errorf("the old node got %s, which is not a read", method)
		return status.Error(codes.Unimplemented, "not a read")
	}
	request, response := new(emptypb.Empty), new(emptypb.Empty)
	if err := stream.RecvMsg(request); err != nil {
		return err
	}
	key := fmt.Sprintf("%s %q", method, []byte(request.ProtoReflect().GetUnknown()))

	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.agent != nil {
		refusal := n.agent.Invoke(stream.Context(), method, request, response)
		encoded, err := proto.Marshal(status.Convert(refusal).Proto())
		if err != nil {
			return err
		}
		n.answers[key] = oldAnswer{Response: response.ProtoReflect().GetUnknown(), Status: encoded}
	}
	answer, ok := n.answers[key]
	if !ok {
		n.t.Errorf("no answer is recorded for %s: see README.md", key)
		return status.Error(codes.Unimplemented, "not recorded")
	}
	if len(answer.Status) > 0 {
		refusal := status.New(codes.Unknown, "").Proto()
		if err := proto.Unmarshal(answer.Status, refusal); err != nil {
			return err
		}
		return status.ErrorProto(refusal)
	}
	response.ProtoReflect().SetUnknown(answer.Response)
	return stream.SendMsg(response)
}

func (n *oldNode) save(file string) {
	content, err := json.MarshalIndent(n.answers, "", "\t")
	if err == nil {
		err = os.WriteFile(file, append(content, '\n'), 0o644)
	}
	if err != nil {
		n.t.Error(err)
	}
}
