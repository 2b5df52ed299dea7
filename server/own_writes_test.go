//go:build !quick

package server_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// plainCaller is an operator at a follower, who sends none of acquired's headers. In virtual time,
// the follower hears of a commit well after the leader has answered.
type plainCaller struct {
	t       *testing.T
	cluster *servertest.Cluster
	node    string
	conn    *grpc.ClientConn
	rest    *rester
}

func asPlainCaller(t *testing.T, test func(*testing.T, *plainCaller)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Configure: withHTTPS})
		p := &plainCaller{t: t, cluster: cluster, node: followerOf(t, cluster, cluster.Operator())}
		cluster.Principal(rosa)
		cluster.Credential(rosa) // waits for the first keys
		catchUp(t, cluster, p.node)
		p.connect()
		test(t, p)
	})
}

func (p *plainCaller) connect() {
	pair, err := p.cluster.Authority().IssueOperator("operator", time.Now())
	if err != nil {
		p.t.Fatal(err)
	}
	p.conn = wireTo(p.t, p.cluster, p.node, &pair)
	p.rest = overHTTPS(p.t, p.cluster, p.node, &pair)
}

func creationOf(path string) *pb.ChangeRequest {
	return &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: path, Parents: true}}}}}
}

func batchWith(command, id string, req proto.Message) *pb.BatchRequest {
	body, _ := proto.Marshal(req)
	return &pb.BatchRequest{Calls: []*pb.BatchCall{{Command: command, RequestId: id, Body: body}}}
}

func (p *plainCaller) create(path string) error {
	_, err := pb.NewAclClient(p.conn).Change(p.t.Context(), creationOf(path))
	return fault.FromGRPC(err)
}

func (p *plainCaller) createInBatch(path string) error {
	_, err := pb.NewBatchClient(p.conn).Execute(p.t.Context(), batchWith("acl.change", path, creationOf(path)))
	return err
}

func (p *plainCaller) createOverREST(path string) error {
	return p.rest.ask("POST", "/v1/acl/change", fmt.Appendf(nil, `{"changes":[{"create":{"path":%q,"parents":true}}]}`, path)).fault()
}

// createTooLate learns from a refusal that somebody else has created the path.
func (p *plainCaller) createTooLate(path string) error {
	p.cluster.Make(path)
	again := creationOf(path)
	again.Changes[0].GetCreate().Parents = false
	_, err := pb.NewAclClient(p.conn).Change(p.t.Context(), again)
	if !errors.Is(fault.FromGRPC(err), fault.Exists) {
		return fmt.Errorf("got %v, want it to exist", err)
	}
	return nil
}

func (p *plainCaller) finds(path string) bool {
	res, _ := pb.NewAclClient(p.conn).Check(p.t.Context(), &pb.CheckRequest{Operation: "View", Path: path})
	return res.GetAllowed()
}

func (p *plainCaller) findsInBatch(path string) bool {
	batch, err := pb.NewBatchClient(p.conn).Read(p.t.Context(), batchWith("acl.check", "", &pb.CheckRequest{Operation: "View", Path: path}))
	var res pb.CheckResponse
	return err == nil && proto.Unmarshal(batch.Answers[0].Body, &res) == nil && res.Allowed
}

func (p *plainCaller) findsOverREST(path string) bool {
	return p.rest.ask("GET", "/v1/acl/describe?path="+path, nil).status == http.StatusOK
}

// openStream returns a function like finds, which uses one stream for all paths.
func (p *plainCaller) openStream() func(string) bool {
	stream, err := pb.NewAclClient(p.conn).CheckStream(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	return func(path string) bool {
		_ = stream.Send(&pb.CheckManyRequest{Paths: []string{path}, Operations: []string{"View"}}) // Recv reports any error
		res, err := stream.Recv()
		return err == nil && res.Visible[0]
	}
}

func TestPlainCallerReadsItsWrites(t *testing.T) {
	asPlainCaller(t, func(t *testing.T, p *plainCaller) {
		writes := []func(string) error{p.create, p.createInBatch, p.createOverREST, p.createTooLate}
		reads := []func(string) bool{p.finds, p.findsInBatch, p.findsOverREST, p.openStream()}
		random := rand.New(rand.NewPCG(1, 1))
		for _, pair := range random.Perm(len(writes) * len(reads)) {
			write, read := pair/len(reads), pair%len(reads)
			path := fmt.Sprint("/data/", pair)
			if reads[read](path) {
				t.Fatalf("read %d finds %s too early", read, path)
			}
			if err := writes[write](path); err != nil {
				t.Fatalf("write %d: %v", write, err)
			}
			if !reads[read](path) {
				t.Errorf("read %d misses write %d", read, write)
			}
		}
	})
}

func TestPlainCallerUsesAKeyUntilItIsRemoved(t *testing.T) {
	asPlainCaller(t, func(t *testing.T, p *plainCaller) {
		identity, rest := pb.NewIdentityClient(p.conn), overHTTPS(t, p.cluster, p.node, nil)
		p.cluster.Clause("/", "View")
		p.cluster.Clause("/", "Read")
		for _, route := range [][2]string{{"GET", "/v1/identity/whoami"}, {"PROPFIND", "/dav/"}, {"GET", "/drive/none/file"}} {
			for _, scheme := range []string{"Basic", "Bearer", "bearer"} {
				key, err := identity.CreateAccessKey(t.Context(), &pb.CreateAccessKeyRequest{Principal: rosa})
				if err != nil {
					t.Fatal(err)
				}
				header := scheme + " " + key.Id + ":" + key.Secret
				if scheme == "Basic" {
					header = basicHeader(key)
				}
				want := func(header string, refused bool) {
					t.Helper()
					got := rest.ask(route[0], route[1], nil, "Authorization", header, "Depth", "0")
					if (got.status == http.StatusUnauthorized) != refused || got.status >= 500 {
						t.Errorf("%s with %s: got %v, want it refused: %t", route, scheme, got, refused)
					}
				}
				want(header, false)
				want(header+"x", true)
				succeeds(t)(identity.RemoveAccessKey(t.Context(), &pb.RemoveAccessKeyRequest{Principal: rosa, Id: key.Id}))
				want(header, true)
			}
		}
	})
}

// wantNoOldReads makes every read of the API. Only those that diagnose the cluster may be answered.
func (p *plainCaller) wantNoOldReads() {
	succeeds(p.t)(pb.NewClusterClient(p.conn).Status(p.t.Context(), &pb.StatusRequest{}))
	var reads sync.WaitGroup
	for name := range methodsIn("acquired.v1") {
		if c, _ := api.Find(name); !c.Read || c.Open || strings.HasPrefix(name, "/acquired.v1.Cluster/") {
			continue
		}
		reads.Go(func() {
			err := (&caller{conn: p.conn}).sent(p.t.Context(), name, nil)
			if !errors.Is(err, fault.Unavailable) {
				p.t.Errorf("%s: got %v, want it unavailable", name, err)
			}
		})
	}
	reads.Wait()
}

func TestPlainCallerAtAFollowerThatIsCutOffAndRestarted(t *testing.T) {
	asPlainCaller(t, func(t *testing.T, p *plainCaller) {
		if err := p.create("/data/last"); err != nil {
			t.Fatal(err)
		}
		p.cluster.Cut(p.node)
		for range 2 {
			p.connect()
			p.wantNoOldReads()
			// A client that tracks its own index does not wait for the writes of others.
			other := p.cluster.DialConfig(despiteCuts(p.cluster, p.cluster.Config(p.node)))
			for _, ctx := range []context.Context{t.Context(), client.WithRead(t.Context(), client.Any)} {
				succeeds(t)(other.Acl.List(ctx, &pb.ListRequest{Path: "/"}))
			}
			p.cluster.StopNode(p.node)
			p.cluster.StartNode(p.node)
		}
		p.cluster.Heal(p.node)
		p.cluster.WaitReady(p.node)
		p.connect()
		if !p.finds("/data/last") {
			t.Error("the write is missing after the node has come back")
		}
	})
}

// A node records a device login in its own name.
func TestPlainCallerWaitsForWhatANodeRecordedForIt(t *testing.T) {
	asPlainCaller(t, func(t *testing.T, p *plainCaller) {
		succeeds(t)(pb.NewIdentityClient(p.conn).AskLogin(t.Context(), &pb.AskLoginRequest{Label: "laptop"}))
		p.cluster.Cut(p.node)
		p.connect()
		p.wantNoOldReads()
	})
}

// A power cut leaves the acknowledged index too low, and a lost restore too high.
func TestPlainCallerAtAFollowerWithAWrongMark(t *testing.T) {
	asPlainCaller(t, func(t *testing.T, p *plainCaller) {
		for _, index := range []uint64{0, 1 << 40} {
			path := fmt.Sprint("/data/", index)
			if err := p.create(path); err != nil {
				t.Fatal(err)
			}
			p.cluster.StopNode(p.node)
			mark := make([]byte, 16)
			binary.BigEndian.PutUint64(mark, index)
			mark = binary.BigEndian.AppendUint32(mark, crc32.ChecksumIEEE(mark))
			if err := os.WriteFile(filepath.Join(p.cluster.DataDir(p.node), "acknowledged"), mark, 0o600); err != nil {
				t.Fatal(err)
			}
			p.cluster.StartNode(p.node)
			p.cluster.WaitReady(p.node)
			p.connect()
			if !p.findsOverREST(path) {
				t.Errorf("the write is missing after a start with the mark %d", index)
			}
		}
	})
}
