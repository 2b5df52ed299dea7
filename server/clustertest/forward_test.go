package clustertest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// forwardsInFlight is how many batches a follower has on their way to the leader.
const forwardsInFlight = 8

// callsServed returns how often a node has served the method.
func callsServed(t *testing.T, cluster *servertest.Cluster, node, method string) float64 {
	t.Helper()
	return metric(t, cluster, node, "acquired_call_seconds_count", `method="`+method+`"`)
}

// TestForwardedWritesShareBatches: the writes of different callers reach the leader together, and
// each keeps its own caller, permissions and answer.
func TestForwardedWritesShareBatches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var w ways
		cluster := servertest.Start(t, servertest.Options{Configure: w.configure(withHTTP)})
		operator := cluster.Operator()
		seed(t, operator, "/account/a")
		cluster.Principal("/user/teller", "/role/teller")
		cluster.Principal("/user/guest")
		cluster.Clause("/account", "View")
		cluster.Clause("/account", "Spend", "/role/teller")
		leader, follower := leaderOf(t, operator), followerOf(t, cluster, operator)
		at := func(principal string) pb.LedgerClient {
			return pb.NewLedgerClient(cluster.As(principal, follower).Node(servertest.Address(follower)))
		}
		callers := []pb.LedgerClient{at("/user/teller"), at("/user/guest")}
		answers, errs := make([]*pb.TransferResponse, 100), make([]error, 100)
		send := func(i int) (*pb.TransferResponse, error) {
			id := fmt.Sprint("t", i)
			return callers[i%2].Transfer(client.WithRequestID(t.Context(), id), onePayment(id))
		}
		credits(t, cluster.Dial(follower), client.Latest, "/account/a") // The follower catches up.

		thaw := w.freeze(cluster, leader) // No time passes, so it stays the leader.
		var sent sync.WaitGroup
		for i := range answers {
			sent.Go(func() { answers[i], errs[i] = send(i) })
		}
		synctest.Wait()
		thaw()
		sent.Wait()

		if batches := callsServed(t, cluster, leader, statev1.Peer_Forward_FullMethodName); batches < 1 || batches > forwardsInFlight+1 {
			t.Errorf("the leader got %v batches, want 1 to %d", batches, forwardsInFlight+1)
		}
		for i, first := range answers {
			again, err := send(i)
			if i%2 == 1 {
				if !errors.Is(errs[i], fault.Denied) || !errors.Is(err, fault.Denied) {
					t.Errorf("transfer %d by the guest: %v, and then %v, want it denied", i, errs[i], err)
				}
			} else if errs[i] != nil || first.Created != 1 || !proto.Equal(again, first) {
				t.Errorf("transfer %d by the teller: %v (%v), and then %v (%v), want it created once", i, first, errs[i], again, err)
			}
		}
		if got := credits(t, operator, client.Latest, "/account/a"); got != "50.00" {
			t.Errorf("credits are %s, want 50.00", got)
		}
	})
}

// TestAnswerTooLargeForABatch: the follower fetches such an answer with a call of its own, which
// applies nothing again.
func TestAnswerTooLargeForABatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log callLog
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) { log.configure(c); c.Limits.QueuedBytes = 2000 }})
		operator := cluster.Operator()
		seed(t, operator, "/account/a", "/account/empty")
		leader, follower := leaderOf(t, operator), followerOf(t, cluster, operator)
		credits(t, cluster.Dial(follower), client.Latest, "/account/a") // The follower learns the format.
		req := onePayment("paid")
		req.Chains = true
		for i := range 30 {
			req.Transfers = append(req.Transfers, &pb.Transfer{Id: fmt.Sprint(i), Debit: "/account/empty", Credit: "/account/a", Amount: "1"})
		}
		res, err := pb.NewLedgerClient(cluster.Dial(follower).Node(servertest.Address(follower))).Transfer(t.Context(), req)
		if err != nil || res.Created != 1 || len(res.Failed) != 30 {
			t.Fatalf("got %v (%v), want 1 transfer created and 30 failed", res, err)
		}
		var kinds []string
		for _, c := range log.take(t) {
			if c.Self == leader && c.Method == pb.Ledger_Transfer_FullMethodName {
				kinds = append(kinds, c.Kind)
			}
		}
		slices.Sort(kinds)
		if want := []string{"ok", "unavailable"}; !slices.Equal(kinds, want) {
			t.Errorf("the leader answered the transfer as %v, want %v: once alone, and once in a batch", kinds, want)
		}
		if got := callsServed(t, cluster, leader, statev1.Peer_Forward_FullMethodName); got != 1 {
			t.Errorf("the leader got %v batches, want 1", got)
		}
	})
}

// TestLeaderChecksForwardedCommands: a faulty member cannot put into the log what would stop all
// nodes, or act as the cluster.
func TestLeaderChecksForwardedCommands(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		operator := cluster.Operator()
		pair, err := cluster.Authority().IssueNode(followerOf(t, cluster, operator), time.Now())
		if err != nil {
			t.Fatal(err)
		}
		leader := statev1.NewPeerClient(wireTo(t, cluster, leaderOf(t, operator), &pair))
		user := &statev1.Caller{Principal: "/user/x"}
		for name, test := range map[string]struct {
			command *statev1.Command
			want    fault.Kind
		}{
			"unknown":            {&statev1.Command{Name: "ledger.print_money", Caller: user, RequestId: "r"}, fault.Invalid},
			"malformed":          {&statev1.Command{Name: "ledger.transfer", Caller: user, RequestId: "r", Body: []byte{0xff}}, fault.Invalid},
			"without request id": {&statev1.Command{Name: "ledger.transfer", Caller: user}, fault.Invalid},
			"without caller":     {&statev1.Command{Name: "ledger.transfer", RequestId: "r"}, fault.Denied},
			"by the cluster":     {&statev1.Command{Name: "ledger.transfer", Caller: &statev1.Caller{Principal: "/system"}, RequestId: "r"}, fault.Denied},
		} {
			_, err := leader.Forward(t.Context(), &statev1.ForwardRequest{Commands: []*statev1.Command{test.command}})
			if !errors.Is(fault.FromGRPC(err), test.want) {
				t.Errorf("%s: got %v, want %s", name, err, test.want)
			}
		}
	})
}

// TestForwardedWritesWithoutAMajority: a follower that is left alone returns the writes that it has
// sent, and those that wait behind them, before their deadline or the connection's keepalive.
func TestForwardedWritesWithoutAMajority(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var w ways
		cluster := servertest.Start(t, servertest.Options{Configure: w.configure(nil)})
		operator := cluster.Operator()
		seed(t, operator, "/account/a")
		leader, follower := leaderOf(t, operator), followerOf(t, cluster, operator)
		credits(t, cluster.Dial(follower), client.Latest, "/account/a") // The follower catches up.
		h := &held{client: pb.NewLedgerClient(cluster.Dial(follower).Node(servertest.Address(follower)))}
		for _, id := range cluster.IDs() {
			if id != leader && id != follower {
				cluster.Cut(id)
			}
		}
		defer w.freeze(cluster, leader)()
		begin := time.Now()
		for range forwardsInFlight + 1 {
			h.pay(t.Context())
		}
		for i, c := range h.calls {
			<-c.done
			want := fault.Unknown
			if i == forwardsInFlight {
				want = fault.Definite
			}
			if fault.OutcomeOf(c.err) != want || !strings.Contains(fmt.Sprint(c.err), "no leader now") {
				t.Errorf("write %d: got %v (%s), want that there is no leader, and the outcome %s", i, c.err, fault.OutcomeOf(c.err), want)
			}
		}
		if took := time.Since(begin); took > 9*time.Second {
			t.Errorf("the writes returned after %s of virtual time", took)
		}
	})
}
