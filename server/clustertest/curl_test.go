package clustertest

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/textproto"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/jepsen/programtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

// volatile calls have another answer each time.
var volatile = map[string]bool{
	pb.Cluster_Doctor_FullMethodName: true, pb.Cluster_Debug_FullMethodName: true, pb.Cluster_SaveSnapshot_FullMethodName: true,
	pb.Cluster_ReplaceRootKey_FullMethodName: true, pb.Cluster_Status_FullMethodName: true, pb.Cluster_Members_FullMethodName: true,
	pb.Identity_AskLogin_FullMethodName: true, pb.Identity_Vouch_FullMethodName: true, pb.Identity_Delegate_FullMethodName: true, pb.Acl_Simulate_FullMethodName: true,
	pb.Bucket_RotateKey_FullMethodName: true, pb.Cluster_Callers_FullMethodName: true,
	// Asked about the present, these state the time.
	pb.History_Check_FullMethodName: true, pb.History_Explain_FullMethodName: true, pb.History_WhoCan_FullMethodName: true,
	pb.History_Review_FullMethodName: true, pb.History_Members_FullMethodName: true, pb.History_Roles_FullMethodName: true,
}

// TestEveryCallWithCurl: curl gets the answer to each call that gRPC gets. A write has the same
// request id both times, and so the same answer.
func TestEveryCallWithCurl(t *testing.T) {
	programtest.Need(t, "curl")
	t.Parallel()
	listener := onLoopback(t)
	cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: withHTTPSAt(listener)})
	seed(t, cluster.Dial(), "/account/a", "/account/team/a", "/account/closed")
	govern(t, cluster)
	cluster.Principal(someone, roleFor("View"))
	cluster.Make(data)
	pair, err := cluster.Authority().IssueOperator("operator", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	conn, curl := wireTo(t, cluster, "node1", &pair), curlTo(t, cluster, listener.Addr(), pair)
	table, node, n := accessOf(), cluster.Node("node1"), 0
	for name, m := range methodsIn("acquired.v1") {
		if m.IsStreamingClient() {
			continue // a restore is below, and Acl.CheckStream has no address
		}
		n++
		request, id := table[name].request(1_000_000+n), fmt.Sprint("same", n)
		body, err := protojson.Marshal(request)
		if err != nil {
			t.Fatal(err)
		}
		call, _ := api.Find(name)
		for try := 1; ; try++ {
			before := inside(node).Index()
			want, refused := firstAnswer(t, conn, name, m, request, id)
			got := curl("/v1/"+kebab(string(m.Parent().Name()))+"/"+kebab(string(m.Name())), id, body)
			diff := difference(want, refused, got, volatile[name])
			if diff != "" && call.Read && inside(node).Index() != before && try < 10 {
				continue // the node wrote something of its own between the two
			}
			if diff != "" {
				t.Errorf("%s (-gRPC +curl):\n%s", name, diff)
			}
			break
		}
	}
	snapshot := curl("/v1/cluster/save-snapshot", "save", nil)
	if got := curl("/v1/cluster/preview-restore", "preview", snapshot.body); got.status != http.StatusOK {
		t.Errorf("preview the restore of %d bytes: %v", len(snapshot.body), got)
	}
	if got := curl("/v1/cluster/restore-snapshot", "restore", snapshot.body); got.status != http.StatusOK {
		t.Errorf("restore %d bytes: %v", len(snapshot.body), got)
	}
}

// difference compares a reply with an answer or a refusal. Of a volatile call it compares only
// the kind of refusal.
func difference(want proto.Message, refused error, got reply, volatile bool) string {
	switch {
	case volatile:
		return cmp.Diff(fault.KindOf(refused), fault.KindOf(got.fault()))
	case refused != nil || got.fault() != nil:
		return cmp.Diff(fmt.Sprint(fault.KindOf(refused), refused), fmt.Sprint(fault.KindOf(got.fault()), got.fault()))
	}
	answer := want.ProtoReflect().New().Interface()
	if err := protojson.Unmarshal(got.body, answer); err != nil {
		return fmt.Sprintf("%v: %v", got, err)
	}
	return cmp.Diff(want, answer, protocmp.Transform())
}

func onLoopback(t testing.TB) net.Listener {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return listener
}

// withHTTPSAt is withHTTPS for a node that other processes call.
func withHTTPSAt(listener net.Listener) func(*server.Config) {
	return func(c *server.Config) {
		withHTTPS(c)
		inMemory := c.ListenFunc
		c.ListenFunc = func(ctx context.Context, address string) (net.Listener, error) {
			if address == c.HTTPS.Listen {
				return listener, nil
			}
			return inMemory(ctx, address)
		}
	}
}

// curlTo gives a function that posts a body with curl, which shows the certificate. Of a stream of
// messages it gives the first.
func curlTo(t *testing.T, cluster *servertest.Cluster, at net.Addr, pair pki.Pair) func(path, id string, body []byte) reply {
	t.Helper()
	folder := t.TempDir()
	for name, content := range map[string][]byte{"ca": cluster.Authority().CertificatePEM(), "crt": pair.CertificatePEM, "key": pair.KeyPEM} {
		if err := os.WriteFile(filepath.Join(folder, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return func(path, id string, body []byte) reply {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		curl := exec.CommandContext(ctx, "curl", "-qsSiN", "--noproxy", "*", "--cacert", "ca", "--cert", "crt", "--key", "key",
			"-H", "Content-Type: application/json", "-H", "Expect:", "-H", "Idempotency-Key: "+id, "--data-binary", "@-",
			"--connect-to", "::"+at.String(), "https://"+pki.ServerName(cluster.Authority().Cluster())+path)
		curl.Dir, curl.Stdin, curl.Stderr = folder, bytes.NewReader(body), t.Output()
		output, err := curl.StdoutPipe()
		if err == nil {
			err = curl.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		got, err := readReply(bufio.NewReader(output))
		cancel()
		_ = curl.Wait() // it was killed if its stream went on
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		return got
	}
}

// readReply reads what curl -i prints.
func readReply(r *bufio.Reader) (got reply, err error) {
	line, _ := r.ReadString('\n')
	if _, err := fmt.Sscan(line, new(string), &got.status); err != nil {
		return got, err
	}
	header, err := textproto.NewReader(r).ReadMIMEHeader()
	switch {
	case err != nil:
	case header.Get("Content-Type") == "application/x-ndjson":
		got.body, err = r.ReadBytes('\n')
	default:
		got.body, err = io.ReadAll(r)
	}
	return got, err
}

// kebab turns "OpenAccount" into "open-account".
func kebab(name string) string {
	var b strings.Builder
	for i, r := range name {
		if i > 0 && 'A' <= r && r <= 'Z' {
			b.WriteByte('-')
		}
		b.WriteRune(r)
	}
	return strings.ToLower(b.String())
}

// firstAnswer calls any method over gRPC.
func firstAnswer(t *testing.T, conn *grpc.ClientConn, name string, m protoreflect.MethodDescriptor, request proto.Message, id string) (proto.Message, error) {
	t.Helper()
	output, err := protoregistry.GlobalTypes.FindMessageByName(m.Output().FullName())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(t.Context(), "acquired-request-id", id), time.Minute)
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, name)
	if err != nil {
		return nil, fault.FromGRPC(err)
	}
	_ = stream.SendMsg(request) // the answer says what is wrong
	_ = stream.CloseSend()
	answer := output.New().Interface()
	return answer, fault.FromGRPC(stream.RecvMsg(answer))
}
