//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// plainCaller is an operator at a follower, who sends no index. In virtual time, the follower hears
// of a commit well after the leader has answered.
type plainCaller struct {
	t       *testing.T
	cluster *servertest.Cluster
	node    string
	conn    *grpc.ClientConn
	rest    *rester
	// level is the header that sets the read level, as a name and a value. It is empty for the default.
	level []string
	// uninformed is the node that gets no entries, or nil.
	uninformed atomic.Pointer[string]
}

func asPlainCaller(t *testing.T, test func(*testing.T, *plainCaller)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := &plainCaller{t: t}
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			withHTTPS(c)
			c.WrapTransport = func(inner server.RaftTransport) server.RaftTransport { return entryHider{inner, &p.uninformed} }
		}})
		p.cluster, p.node = cluster, followerOf(t, cluster, cluster.Operator())
		cluster.Principal(rosa)
		cluster.Credential(rosa) // waits for the first keys
		catchUp(t, cluster, p.node)
		p.connect()
		test(t, p)
	})
}

// asSeenReader is asPlainCaller for a caller who reads at the level seen.
func asSeenReader(t *testing.T, test func(*testing.T, *plainCaller)) {
	asPlainCaller(t, func(t *testing.T, p *plainCaller) {
		p.level = []string{"acquired-read", "seen"}
		test(t, p)
	})
}

func (p *plainCaller) readContext() context.Context { return withHeaders(p.t.Context(), p.level...) }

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
	res, _ := pb.NewAclClient(p.conn).Check(p.readContext(), &pb.CheckRequest{Operation: "View", Path: path})
	return res.GetAllowed()
}

func (p *plainCaller) findsInBatch(path string) bool {
	batch, err := pb.NewBatchClient(p.conn).Read(p.readContext(), batchWith("acl.check", "", &pb.CheckRequest{Operation: "View", Path: path}))
	var res pb.CheckResponse
	return err == nil && proto.Unmarshal(batch.Answers[0].Body, &res) == nil && res.Allowed
}

func (p *plainCaller) findsOverREST(path string) bool {
	return p.rest.ask("GET", "/v1/acl/describe?path="+path, nil, p.level...).status == http.StatusOK
}

// openStream returns a function like finds, which uses one stream for all paths.
func (p *plainCaller) openStream() func(string) bool {
	stream, err := pb.NewAclClient(p.conn).CheckStream(p.readContext())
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
	asSeenReader(t, func(t *testing.T, p *plainCaller) {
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

// wantNoOldReads makes every read of the API. Only the public keys and those that diagnose the cluster may be answered.
func (p *plainCaller) wantNoOldReads() {
	succeeds(p.t)(pb.NewClusterClient(p.conn).Status(p.readContext(), &pb.StatusRequest{}))
	var reads sync.WaitGroup
	for name := range methodsIn("acquired.v1") {
		isPublicKeys := name == pb.Identity_SigningKeys_FullMethodName || name == pb.Ledger_DocumentKeys_FullMethodName
		if c, _ := api.Find(name); !c.Read || c.Open || isPublicKeys || strings.HasPrefix(name, "/acquired.v1.Cluster/") {
			continue
		}
		reads.Go(func() {
			err := (&caller{conn: p.conn, pairs: p.level}).sent(p.t.Context(), name, p.simplestRequest(name))
			if len(p.level) == 0 && errors.Is(err, fault.Invalid) && strings.Contains(err.Error(), "has 0") {
				return // an empty list is refused before the state is read
			}
			if !errors.Is(err, fault.Unavailable) {
				p.t.Errorf("%s: got %v, want it unavailable", name, err)
			}
		})
	}
	reads.Wait()
}

// simplestRequest returns an encoded request that reaches the state. It is empty for all reads but Live.Follow.
func (p *plainCaller) simplestRequest(method string) []byte {
	if method != pb.Live_Follow_FullMethodName {
		return nil
	}
	describe := &anypb.Any{TypeUrl: "type.googleapis.com/acquired.v1.DescribeRequest"}
	request, err := proto.Marshal(&pb.FollowRequest{Method: pb.Acl_Describe_FullMethodName, Request: describe})
	if err != nil {
		p.t.Error(err)
	}
	return request
}

// wantAnswerWithin makes a GET request, which must succeed within the limit of virtual time.
func (p *plainCaller) wantAnswerWithin(limit time.Duration, target string, headers ...string) {
	p.t.Helper()
	begin := time.Now()
	got := p.rest.ask("GET", target, nil, append(headers, p.level...)...)
	if took := time.Since(begin); got.status != http.StatusOK || took > limit {
		p.t.Fatalf("%s %q: got status %d after %s, want 200 within %s", target, headers, got.status, took, limit)
	}
}

const describeRoot = "/v1/acl/describe?path=/"

// cutOffAfter leaves the node without a write that it has answered.
func (p *plainCaller) cutOffAfter(write func()) {
	p.uninformed.Store(&p.node)
	write()
	p.cluster.Cut(p.node)
	p.uninformed.Store(nil)
	p.connect()
}

// entryHider keeps new entries from one node.
type entryHider struct {
	server.RaftTransport
	node *atomic.Pointer[string]
}

func (h entryHider) AppendEntries(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, res *raft.AppendEntriesResponse) error {
	if node := h.node.Load(); node != nil && *node == string(id) && len(req.Entries) > 0 {
		return errors.New("the entries are lost")
	}
	return h.RaftTransport.AppendEntries(id, target, req, res)
}

// cutOffAfterWrite returns a path that the node has created for the caller, but lacks.
func (p *plainCaller) cutOffAfterWrite() string {
	const path = "/data/last"
	p.cutOffAfter(func() {
		if err := p.create(path); err != nil {
			p.t.Fatal(err)
		}
	})
	return path
}

func TestPlainCallerHoldsUpNoCallerWithAnIndex(t *testing.T) {
	asSeenReader(t, func(t *testing.T, p *plainCaller) {
		p.cutOffAfterWrite()
		p.wantNoOldReads()
		p.wantAnswerWithin(0, describeRoot, "Acquired-Seen", "1") // like Python
		other := p.cluster.DialConfig(despiteCuts(p.cluster, p.cluster.Config(p.node)))
		for _, ctx := range []context.Context{client.WithRead(t.Context(), client.Seen), client.WithRead(t.Context(), client.Any)} {
			succeeds(t)(other.Acl.List(ctx, &pb.ListRequest{Path: "/"}))
		}
	})
}

func TestPlainCallerMonitorsAndBacksUpANodeThatIsCutOff(t *testing.T) {
	asPlainCaller(t, func(t *testing.T, p *plainCaller) {
		p.cutOffAfterWrite()
		p.wantAnswerWithin(time.Second, "/v1/cluster/status")
		p.wantNoOldReads() // meanwhile, the node gives its leader up
		p.wantAnswerWithin(0, "/v1/cluster/status")
		backup, err := pb.NewClusterClient(p.conn).SaveSnapshot(t.Context(), &pb.SaveSnapshotRequest{})
		for err == nil {
			_, err = backup.Recv()
		}
		if !errors.Is(err, io.EOF) {
			t.Errorf("the backup failed: %v", err)
		}
	})
}

func TestPlainCallerAtARestartedFollower(t *testing.T) {
	asSeenReader(t, func(t *testing.T, p *plainCaller) {
		path := p.cutOffAfterWrite()
		p.cluster.StopNode(p.node)
		p.cluster.StartNode(p.node)
		p.connect()
		p.wantAnswerWithin(0, describeRoot) // the last survivor of a cluster serves the state that it has
		p.cluster.Heal(p.node)
		p.cluster.WaitReady(p.node)
		p.connect()
		if !p.findsOverREST(path) {
			t.Error("the write is missing although the node has a leader again")
		}
	})
}

// A node records a device login in its own name.
func TestPlainCallerWaitsForWhatANodeRecordedForIt(t *testing.T) {
	asSeenReader(t, func(t *testing.T, p *plainCaller) {
		p.cutOffAfter(func() {
			succeeds(t)(pb.NewIdentityClient(p.conn).AskLogin(t.Context(), &pb.AskLoginRequest{Label: "laptop"}))
		})
		p.wantNoOldReads()
	})
}

func TestPlainCallerWaitsForNoLeaseRenewalOrForwardedRead(t *testing.T) {
	asSeenReader(t, func(t *testing.T, p *plainCaller) {
		const queue = "/queue/idle"
		jobs := pb.NewJobClient(p.conn)
		succeeds(t)(jobs.CreateQueue(t.Context(), &pb.CreateQueueRequest{Path: queue}))
		joined, err := jobs.Join(t.Context(), &pb.JoinWorkersRequest{Queues: []string{queue}, LeaseSeconds: 15})
		if err != nil {
			t.Fatal(err)
		}
		catchUp(t, p.cluster, p.node)
		waited := make(chan error, 1)
		go func() {
			_, err := jobs.Wait(p.readContext(), &pb.WaitForJobsRequest{Worker: joined.Worker, Seconds: 12})
			waited <- err
		}()
		for ticks := time.Tick(25 * time.Millisecond); len(waited) == 0; <-ticks {
			succeeds(t)(pb.NewUsageClient(p.conn).SlurmJobs(p.readContext(), &pb.SlurmJobsRequest{}))
			p.wantAnswerWithin(0, describeRoot)
		}
		if err := <-waited; err != nil {
			t.Fatal(err)
		}
	})
}
