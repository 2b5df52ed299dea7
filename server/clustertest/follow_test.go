//go:build !quick

package clustertest

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

const balanceReader = "/workload/reader"

var balanceOfA = &pb.BalanceRequest{Path: "/account/a"}

func followRequest(method string, request proto.Message) *pb.FollowRequest {
	wrapped, err := anypb.New(request)
	if err != nil {
		panic(err)
	}
	return &pb.FollowRequest{Method: method, Request: wrapped}
}

// followedRead collects the answers of a read in the background.
type followedRead struct {
	mu      sync.Mutex
	answers []proto.Message
	err     error
}

func (f *followedRead) add(response proto.Message, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err = err; err == nil {
		f.answers = append(f.answers, response)
	}
}

// settled returns what has arrived once every goroutine is idle. No time passes, so the slow interval cannot help.
func (f *followedRead) settled() ([]proto.Message, error) {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.answers), f.err
}

// followOnce uses one stream, without reconnecting. It asks for progress, so that no answer is repeated.
func followOnce(ctx context.Context, live pb.LiveClient, req *pb.FollowRequest) *followedRead {
	f := new(followedRead)
	go func() {
		stream, err := live.Follow(withHeaders(ctx, "acquired-progress", "true"), req)
		for err == nil {
			var message *pb.FollowResponse
			if message, err = stream.Recv(); err == nil && message.Response != nil {
				f.add(message.Response.UnmarshalNew())
			}
		}
		f.add(nil, fault.FromGRPC(err))
	}()
	return f
}

// followBalance uses the client's iterator.
func followBalance(ctx context.Context, c *client.Client) *followedRead {
	f := new(followedRead)
	go func() {
		for balance, err := range client.Follow(ctx, c.Ledger.Balance, balanceOfA) {
			f.add(balance, err)
		}
	}()
	return f
}

func (f *followedRead) wantBalances(t *testing.T, end answer, want ...string) {
	t.Helper()
	answers, err := f.settled()
	var got []string
	for _, a := range answers {
		got = append(got, a.(*pb.BalanceResponse).Balance)
	}
	if !slices.Equal(got, want) || !end.is(err) {
		t.Fatalf("got %q and %v, want %q and %v", got, err, want, end)
	}
}

// followSite is a cluster with the accounts a and b, and a workload that may read them.
type followSite struct {
	*servertest.Cluster
	t        *testing.T
	payments int
}

func testFollowing(t *testing.T, options servertest.Options, test func(*testing.T, *followSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &followSite{Cluster: servertest.Start(t, options), t: t}
		seed(t, s.Operator(), "/account/a", "/account/b")
		govern(t, s.Cluster)
		s.Principal(balanceReader, roleFor("View"), roleFor("Read"))
		test(t, s)
	})
}

func (s *followSite) payOne(to string) {
	s.t.Helper()
	s.payments++
	succeeds(s.t)(pay(s.t.Context(), s.Operator(), fmt.Sprint("follow", s.payments), to, "1.00"))
}

// streamAt follows the balance with one stream, over a connection that survives when the node is cut off.
func (s *followSite) streamAt(node string, headers ...string) *followedRead {
	ctx := withHeaders(s.t.Context(), append(headers, "authorization", "Bearer "+s.Credential(balanceReader).Token)...)
	f := followOnce(ctx, pb.NewLiveClient(wireTo(s.t, s.Cluster, node, nil)), followRequest(pb.Ledger_Balance_FullMethodName, balanceOfA))
	wait(s.t, time.Second)
	return f
}

func TestFollowSendsOnlyChanges(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1, Configure: withHTTP}, func(t *testing.T, s *followSite) {
		f := s.streamAt("node1")
		f.wantBalances(t, served, "0.00")
		s.payOne("/account/a")
		f.wantBalances(t, served, "0.00", "1.00")
		runs := metric(t, s.Cluster, "node1", "acquired_followed_runs_total")
		s.payOne("/account/b")
		synctest.Wait()
		if got := metric(t, s.Cluster, "node1", "acquired_followed_runs_total"); got != runs || runs == 0 {
			t.Errorf("after a transfer between other accounts: got %v runs, want still %v", got, runs)
		}
		s.Principal("/user/another", roleFor("View"))
		wait(t, time.Minute)
		f.wantBalances(t, served, "0.00", "1.00")
		if got := metric(t, s.Cluster, "node1", "acquired_followed_reads"); got != 1 {
			t.Errorf("got %v followed reads, want 1", got)
		}
	})
}

func TestAFollowerHearsOfAWriteAtOnce(t *testing.T) {
	testFollowing(t, servertest.Options{Configure: withHTTP}, func(t *testing.T, s *followSite) {
		f := s.streamAt(followerOf(t, s.Cluster, s.Operator()))
		want := []string{"0.00"}
		for payments := 1; payments <= 3; payments++ {
			s.payOne("/account/a")
			want = append(want, fmt.Sprintf("%d.00", payments))
			f.wantBalances(t, served, want...)
			wait(t, time.Second)
		}
	})
}

func TestFollowEndsWithAccess(t *testing.T) {
	for name, test := range map[string]struct {
		revoke func(*followSite)
		want   answer
	}{
		"a clause": {func(s *followSite) { s.Clause("/account", "Read", roleFor("Admin")) }, answer{fault.Denied, "may not Read"}},
		"a role": {func(s *followSite) {
			s.Change(&pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: balanceReader, Tag: "applied-role", Unique: 2}}})
		}, answer{fault.Denied, "may not Read"}},
		"a revoked credential": {func(s *followSite) {
			succeeds(s.t)(s.Operator().Identity.Revoke(s.t.Context(), &pb.RevokeRequest{Principal: balanceReader}))
		}, answer{fault.Unauthenticated, "revoked"}},
		"a disabled principal": {func(s *followSite) {
			succeeds(s.t)(s.Operator().Identity.Disable(s.t.Context(), &pb.DisableRequest{Principal: balanceReader}))
		}, answer{fault.Unauthenticated, ""}},
		"an expired credential": {func(s *followSite) { wait(s.t, 30*time.Minute+5*time.Second) }, answer{fault.Unauthenticated, "expired"}},
		"a clause that starts later": {func(s *followSite) {
			clause := &pb.Clause{Operation: "Read", Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: roleFor("Admin")}}}}}
			start := time.Now().Add(time.Second).UnixNano()
			s.Change(servertest.Annotate("/account", &pb.Annotation{Tag: "clause", StartUnixNanos: start, Content: &pb.Annotation_Clause{Clause: clause}}))
			wait(s.t, 2*time.Second) // less than the slow interval
		}, answer{fault.Denied, "may not Read"}},
	} {
		t.Run(name, func(t *testing.T) {
			testFollowing(t, servertest.Options{Nodes: 1}, func(t *testing.T, s *followSite) {
				succeeds(t)(s.As(balanceReader).Ledger.Balance(t.Context(), balanceOfA)) // so that the follower finds the caches filled
				f := s.streamAt("node1")
				test.revoke(s)
				f.wantBalances(t, test.want, "0.00")
			})
		})
	}
}

func TestFollowEndsOnACutOffNode(t *testing.T) {
	testFollowing(t, servertest.Options{}, func(t *testing.T, s *followSite) {
		leader := leaderOf(t, s.Operator())
		node := followerOf(t, s.Cluster, s.Operator())
		wait(t, time.Second) // until the node has the account
		f := s.streamAt(node, "acquired-read", "any")
		s.Cut(node)
		succeeds(t)(pay(t.Context(), s.Dial(leader), "unseen", "/account/a", "1.00"))
		wait(t, 16*time.Second)
		f.wantBalances(t, answer{fault.Unavailable, "cannot confirm"}, "0.00")
	})
}

func TestFollowIteratorSurvivesNodesAndRestores(t *testing.T) {
	testFollowing(t, servertest.Options{}, func(t *testing.T, s *followSite) {
		backup := save(t, s.Operator(), "node1")
		ctx, cancel := context.WithCancel(client.WithRead(t.Context(), client.Any))
		defer cancel()
		f := followBalance(ctx, s.Dial())
		want := []string{"0.00"}
		for i, node := range s.IDs() {
			wait(t, time.Second)
			s.StopNode(node)
			s.payOne("/account/a")
			want = append(want, fmt.Sprint(i+1, ".00"))
			wait(t, 3*time.Second)
			f.wantBalances(t, served, want...)
			s.StartNode(node)
			s.WaitReady(node)
		}
		succeeds(t)(restore(t.Context(), s.Operator(), leaderOf(t, s.Operator()), backup))
		wait(t, 3*time.Second)
		want = append(want, "0.00")
		f.wantBalances(t, served, want...)
		cancel()
		if _, err := f.settled(); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the context's error", err)
		}
	})
}

func TestFollowIteratorNeverGoesBack(t *testing.T) {
	testFollowing(t, servertest.Options{}, func(t *testing.T, s *followSite) {
		leader := leaderOf(t, s.Operator())
		behind := followerOf(t, s.Cluster, s.Operator())
		config := s.Config(leader, behind)
		config.Read, config.Dialer = client.Any, nextTo(s.Cluster)
		f := followBalance(t.Context(), s.DialConfig(config))
		wait(t, time.Second)
		s.Cut(behind)
		succeeds(t)(pay(t.Context(), s.Dial(leader), "ahead", "/account/a", "1.00"))
		f.wantBalances(t, served, "0.00", "1.00")
		s.StopNode(leader)
		wait(t, time.Minute) // longer than Config.Timeout
		f.wantBalances(t, served, "0.00", "1.00")
		s.Heal(behind)
		s.StartNode(leader)
		s.WaitReady(leader)
		s.payOne("/account/a")
		wait(t, 10*time.Second)
		f.wantBalances(t, served, "0.00", "1.00", "2.00")
	})
}

func TestFollowIteratorRenewsItsCredential(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1}, func(t *testing.T, s *followSite) {
		config := s.Bearer("")
		config.Renew = func(ctx context.Context) (*pb.Credential, error) {
			return s.Operator().Identity.Vouch(ctx, &pb.VouchRequest{Subject: balanceReader, LifetimeSeconds: 60})
		}
		renewing, fixed := followBalance(t.Context(), s.DialConfig(config)), followBalance(t.Context(), s.As(balanceReader))
		wait(t, 31*time.Minute+time.Second)
		s.payOne("/account/a")
		wait(t, time.Second)
		renewing.wantBalances(t, served, "0.00", "1.00")
		fixed.wantBalances(t, answer{fault.Unauthenticated, "expired"}, "0.00")
	})
}

func TestFollowRefusesBadRequests(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1}, func(t *testing.T, s *followSite) {
		c := s.Operator()
		balance := pb.Ledger_Balance_FullMethodName
		malformed := followRequest(balance, balanceOfA)
		malformed.Request.Value = []byte{0xff}
		for _, test := range []struct {
			req  *pb.FollowRequest
			want answer
		}{
			{&pb.FollowRequest{}, answer{fault.Invalid, "is not part of the API"}},
			{&pb.FollowRequest{Method: balance}, answer{fault.Invalid, "requires a request of type acquired.v1.BalanceRequest"}},
			{followRequest(balance, &pb.AccountRequest{}), answer{fault.Invalid, "requires a request of type"}},
			{malformed, answer{fault.Invalid, "malformed"}},
			{followRequest(balance, &pb.BalanceRequest{Path: strings.Repeat("a", 65<<10)}), answer{fault.Exhausted, "too large to follow"}},
			{followRequest(balance, &pb.BalanceRequest{Path: "/account/none"}), answer{fault.NotFound, "/account/none"}},
		} {
			followOnce(t.Context(), pb.NewLiveClient(c), test.req).wantBalances(t, test.want)
		}
		f := new(followedRead)
		for response, err := range client.Follow(t.Context(), c.Ledger.Transfer, payment()) {
			f.add(response, err)
		}
		f.wantBalances(t, answer{fault.Invalid, "Ledger.Transfer cannot be followed: it is not a read"})
		for response, err := range client.Follow(t.Context(), pb.NewLedgerClient(c.Node(servertest.Address("node1"))).Transfer, payment()) {
			f.add(response, err)
		}
		f.wantBalances(t, answer{fault.Invalid, "requires a method of a Client"})
		if got := credits(t, c, client.Latest, "/account/a"); got != "0.00" {
			t.Errorf("following a transfer paid %s", got)
		}
	})
}

func TestFollowersAreLimited(t *testing.T) {
	limit := func(c *server.Config) { c.Limits = server.Limits{Calls: 64, PrincipalCalls: 4} }
	testFollowing(t, servertest.Options{Nodes: 1, Configure: limit}, func(t *testing.T, s *followSite) {
		c := s.As(balanceReader)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		followBalance(ctx, c).wantBalances(t, served, "0.00")
		followBalance(ctx, c).wantBalances(t, served, "0.00")
		followBalance(ctx, c).wantBalances(t, answer{fault.Exhausted, "the limit is 2 for one caller"})
		succeeds(t)(c.Ledger.Balance(ctx, balanceOfA))
		followBalance(ctx, s.Dial()).wantBalances(t, served, "0.00")
		cancel()
		synctest.Wait()
		followBalance(t.Context(), c).wantBalances(t, served, "0.00")
	})
}

func TestSlowFollowerDelaysNothingAndReachesTheNewest(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1}, func(t *testing.T, s *followSite) {
		const versions = 60
		s.Make(data)
		conn, err := grpc.NewClient("passthrough:///"+servertest.Address("node1"), grpc.WithStaticStreamWindowSize(64<<10),
			grpc.WithTransportCredentials(credentials.NewTLS(wireTLS(t, s.Cluster, nil))), grpc.WithContextDialer(s.Local("node1")))
		succeeds(t)(conn, err)
		defer conn.Close()
		ctx := withHeaders(t.Context(), "authorization", "Bearer "+s.Credential(balanceReader).Token)
		stream, err := pb.NewLiveClient(conn).Follow(ctx, followRequest(pb.Acl_Describe_FullMethodName, &pb.DescribeRequest{Path: data}))
		succeeds(t)(stream, err)
		for i := range versions {
			s.Change(servertest.Text(data, "note", fmt.Sprint(strings.Repeat("x", 500), "version ", i+1, ".")))
			wait(t, 10*time.Millisecond)
		}
		for received := 1; ; received++ {
			message, err := stream.Recv()
			succeeds(t)(message, err)
			if strings.Contains(string(message.Response.Value), fmt.Sprint("version ", versions, ".")) {
				if received >= versions {
					t.Errorf("got %d answers, want some to be skipped", received)
				}
				return
			}
		}
	})
}

func TestFollowIteratorSkipsToTheNewest(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1, Configure: withHTTP}, func(t *testing.T, s *followSite) {
		next, stop := iter.Pull2(client.Follow(t.Context(), s.Dial().Ledger.Balance, balanceOfA))
		for _, want := range []string{"0.00", "3.00", "6.00"} {
			if got, err, _ := next(); got.GetBalance() != want {
				t.Errorf("got %v, %v, want %s", got, err, want)
			}
			for range 3 {
				s.payOne("/account/a")
				synctest.Wait()
			}
		}
		stop()
		synctest.Wait()
		if got := metric(t, s.Cluster, "node1", "acquired_followed_reads"); got != 0 {
			t.Errorf("got %v followed reads after the loop, want 0", got)
		}
	})
}

func TestFollowOverREST(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1, Configure: withHTTPS}, func(t *testing.T, s *followSite) {
		web := overHTTPS(t, s.Cluster, "node1", nil)
		bearer := "Bearer " + s.Credential(balanceReader).Token
		open := func(verb, path, body string) *bufio.Scanner {
			request, err := http.NewRequestWithContext(t.Context(), verb, web.base+path, strings.NewReader(body))
			succeeds(t)(request, err)
			request.Header = http.Header{"Authorization": {bearer}, "Content-Type": {"application/json"}}
			response, err := web.client.Do(request)
			succeeds(t)(response, err)
			t.Cleanup(func() { response.Body.Close() })
			return bufio.NewScanner(response.Body)
		}
		streams := []*bufio.Scanner{
			open("GET", "/v1/ledger/balance/follow?path=/account/a", ""),
			open("POST", "/v1/ledger/balance/follow", `{"path": "/account/a"}`),
			open("POST", "/v1/live/follow", `{"method": "/acquired.v1.Ledger/Balance", "request": {"@type": "acquired.v1.BalanceRequest", "path": "/account/a"}}`),
		}
		wantNext := func(want string) {
			t.Helper()
			for i, lines := range streams {
				var line struct {
					Response struct{ Balance string }
					Fault    struct{ Kind string }
				}
				lines.Scan()
				if err := json.Unmarshal(lines.Bytes(), &line); err != nil || line.Response.Balance+line.Fault.Kind != want {
					t.Fatalf("stream %d: got %s (%v), want %s", i, lines.Text(), err, want)
				}
			}
		}
		wantNext("0.00")
		s.payOne("/account/a")
		wantNext("1.00")
		for path, want := range map[string]int{
			"/v1/ledger/balance/follow?path=/account/none": 404, "/v1/ledger/balance/follow?colour=red": 400,
			"/v1/cluster/status/follow": 400, "/v1/ledger/transfer/follow": 405, "/v1/ledger/none/follow": 404,
		} {
			if got := web.ask("GET", path, nil, "Authorization", bearer); got.status != want {
				t.Errorf("%s: got %v, want %d", path, got, want)
			}
		}
		s.Clause("/account", "Read", roleFor("Admin"))
		wantNext("denied")
	})
}
