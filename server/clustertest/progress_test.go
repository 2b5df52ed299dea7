//go:build !quick

package clustertest

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// arrivals records what a stream has delivered, and its longest silence.
type arrivals[T any] struct {
	mu       sync.Mutex
	messages []T
	last     time.Time
	longest  time.Duration
}

// collectArrivals calls receive in the background until it fails.
func collectArrivals[T any](receive func() (T, error)) *arrivals[T] {
	a := &arrivals[T]{last: time.Now()}
	go func() {
		for {
			message, err := receive()
			if err != nil {
				return
			}
			a.mu.Lock()
			a.messages = append(a.messages, message)
			a.longest, a.last = max(a.longest, time.Since(a.last)), time.Now()
			a.mu.Unlock()
		}
	}()
	return a
}

// wantEvery checks that the messages of the last minute came at about that interval, and returns them.
func (a *arrivals[T]) wantEvery(t *testing.T, interval time.Duration) []T {
	t.Helper()
	synctest.Wait()
	a.mu.Lock()
	defer a.mu.Unlock()
	if silence := max(a.longest, time.Since(a.last)); silence > interval {
		t.Fatalf("got a silence of %s, want at most %s", silence, interval)
	}
	if most := int(time.Minute/interval) + 2; len(a.messages) > most {
		t.Fatalf("got %d messages in a minute, want at most %d", len(a.messages), most)
	}
	return a.messages
}

func (s *followSite) asReader(headers ...string) context.Context {
	return withHeaders(s.t.Context(), append(headers, "authorization", "Bearer "+s.Credential(balanceReader).Token)...)
}

func (s *followSite) followWithHeaders(headers ...string) pb.Live_FollowClient {
	live := pb.NewLiveClient(wireTo(s.t, s.Cluster, "node1", nil))
	stream, err := live.Follow(s.asReader(headers...), followRequest(pb.Ledger_Balance_FullMethodName, balanceOfA))
	succeeds(s.t)(stream, err)
	return stream
}

func TestIdleFollowSendsProgress(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1, Configure: withHTTP}, func(t *testing.T, s *followSite) {
		got := collectArrivals(s.followWithHeaders("acquired-progress", "true").Recv)
		wait(t, time.Minute)
		messages := got.wantEvery(t, 5*time.Second)
		for _, message := range messages[1:] {
			if proto.Size(message) != 0 {
				t.Errorf("got %v, want an empty message", message)
			}
		}
		// Progress leaves with the run that a follower makes every 5 seconds anyway.
		if runs := metric(t, s.Cluster, "node1", "acquired_followed_runs_total"); runs > 14 {
			t.Errorf("got %v runs in a minute, want at most 14", runs)
		}
		if _, err := s.followWithHeaders("acquired-progress", "yes").Recv(); !errors.Is(fault.FromGRPC(err), fault.Invalid) {
			t.Errorf("a malformed header: got %v, want it invalid", err)
		}
	})
}

// Such a client unpacks every message, so each must be the current answer.
func TestIdleFollowRepeatsTheAnswerToOtherClients(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1}, func(t *testing.T, s *followSite) {
		s.payOne("/account/a")
		got := collectArrivals(s.followWithHeaders().Recv)
		iterator := followBalance(t.Context(), s.As(balanceReader))
		wait(t, time.Minute)
		for _, message := range got.wantEvery(t, 15*time.Second) {
			var balance pb.BalanceResponse
			if err := message.Response.UnmarshalTo(&balance); err != nil || balance.Balance != "1.00" || message.Index == 0 {
				t.Errorf("got %v (%v), want the balance 1.00 with an index", message, err)
			}
		}
		iterator.wantBalances(t, served, "1.00")
	})
}

func TestIdleFollowSendsEmptyLinesOverREST(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1, Configure: withHTTPS}, func(t *testing.T, s *followSite) {
		web := overHTTPS(t, s.Cluster, "node1", nil)
		request, err := http.NewRequestWithContext(t.Context(), "GET", web.base+"/v1/ledger/balance/follow?path=/account/a", nil)
		succeeds(t)(request, err)
		request.Header.Set("Authorization", "Bearer "+s.Credential(balanceReader).Token)
		response, err := web.client.Do(request)
		succeeds(t)(response, err)
		defer response.Body.Close()
		body := bufio.NewReader(response.Body)
		got := collectArrivals(func() (string, error) { return body.ReadString('\n') })
		wait(t, time.Minute)
		for _, line := range got.wantEvery(t, 5*time.Second)[1:] {
			if line != "\n" {
				t.Errorf("got %q, want an empty line", line)
			}
		}
	})
}

func TestIdleCheckStreamSendsProgressOnlyIfAsked(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1}, func(t *testing.T, s *followSite) {
		acl := pb.NewAclClient(wireTo(t, s.Cluster, "node1", nil))
		asking, err := acl.CheckStream(s.asReader("acquired-progress", "true"))
		succeeds(t)(asking, err)
		got := collectArrivals(asking.Recv)
		stock, err := acl.CheckStream(s.asReader())
		succeeds(t)(stock, err)
		ours, err := s.As(balanceReader).Acl.CheckStream(t.Context())
		succeeds(t)(ours, err)
		wait(t, time.Minute)
		for _, message := range got.wantEvery(t, 5*time.Second) {
			if proto.Size(message) != 0 {
				t.Errorf("got %v, want an empty message", message)
			}
		}

		// Each request gets its own answer, even one whose answer is as empty as progress.
		paths := []string{"/account/a", "/account/b"}
		for name, stream := range map[string]pb.Acl_CheckStreamClient{"a stock client": stock, "the Go client": ours} {
			for _, counts := range [][]int{{1, 0, 2}, {0, 0, 1}, {2}} {
				for _, count := range counts {
					succeeds(t)(nil, stream.Send(&pb.CheckManyRequest{Paths: paths[:count], Operations: []string{"Read"}}))
					wait(t, 6*time.Second)
				}
				for _, count := range counts {
					if answer, err := stream.Recv(); err != nil || len(answer.Allowed) != count {
						t.Fatalf("%s with %v paths: got %v, %v, want %d results", name, counts, answer, err, count)
					}
				}
			}
		}
	})
}

// firstMessages open each stream that reads, and wait for its first message.
var firstMessages = map[string]func(context.Context, *client.Client) error{
	"Watch": func(ctx context.Context, c *client.Client) error {
		return receiveOne(c.Acl.Watch(ctx, &pb.WatchRequest{}))
	},
	"Verify": func(ctx context.Context, c *client.Client) error {
		return receiveOne(c.Ledger.Verify(ctx, &pb.VerifyRequest{}))
	},
	"SaveSnapshot": func(ctx context.Context, c *client.Client) error {
		return receiveOne(c.Cluster.SaveSnapshot(client.WithRead(ctx, client.Latest), &pb.SaveSnapshotRequest{}))
	},
	"CheckStream": func(ctx context.Context, c *client.Client) error {
		stream, err := c.Acl.CheckStream(ctx)
		if err == nil {
			err = stream.Send(&pb.CheckManyRequest{Paths: []string{"/"}, Operations: []string{"View"}})
		}
		return receiveOne(stream, err)
	},
	"Follow": func(ctx context.Context, c *client.Client) error {
		for _, err := range client.Follow(ctx, c.Ledger.Balance, balanceOfA) {
			return err
		}
		return errors.New("no answer")
	},
}

func receiveOne[T any](stream interface{ Recv() (*T, error) }, err error) error {
	if err == nil {
		_, err = stream.Recv()
	}
	return err
}

// wantStreamsToFailOver connects a client for each stream to a follower, which then fails.
func (s *followSite) wantStreamsToFailOver(configure func(...string) client.Config, fail func(node string), within time.Duration) {
	first, second := followerOf(s.t, s.Cluster, s.Operator()), leaderOf(s.t, s.Operator())
	clients := make(map[string]*client.Client)
	for name := range firstMessages {
		clients[name] = s.DialConfig(configure(first, second))
	}
	fail(first)
	defer s.Heal(first)
	var all sync.WaitGroup
	for name, receive := range firstMessages {
		all.Go(func() {
			ctx, cancel := context.WithCancel(s.t.Context())
			defer cancel()
			begin := time.Now()
			if err := receive(ctx, clients[name]); err != nil || time.Since(begin) > within {
				s.t.Errorf("%s: got %v after %s, want a message within %s", name, err, time.Since(begin), within)
			}
		})
	}
	all.Wait()
}

func TestStreamsFailOverFromAHungNode(t *testing.T) {
	testFollowing(t, servertest.Options{}, func(t *testing.T, s *followSite) {
		s.wantStreamsToFailOver(s.Config, s.Deafen, 4*time.Second)
	})
}

func TestStreamsFailOverFromACutOffNode(t *testing.T) {
	testFollowing(t, servertest.Options{}, func(t *testing.T, s *followSite) {
		configure := func(nodes ...string) client.Config { return despiteCuts(s.Cluster, s.Config(nodes...)) }
		s.wantStreamsToFailOver(configure, func(node string) {
			s.Cut(node)
			wait(t, pastVouching)
		}, 30*time.Second)
	})
}
