//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.opentelemetry.io/contrib/instrumentation/google.golang.org/grpc/otelgrpc"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

func batchCall(t testing.TB, command, requestID string, req proto.Message) *pb.BatchCall {
	t.Helper()
	body, err := proto.Marshal(req)
	if err != nil {
		t.Fatal(err)
	}
	return &pb.BatchCall{Command: command, RequestId: requestID, Body: body}
}

// overdraw returns a transfer that is refused as insufficient.
func overdraw() *pb.TransferRequest {
	return &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: "order", Debit: "/account/empty", Credit: "/account/a", Amount: "5"}}}
}

// countedInCluster sums acquired_call_seconds_count over all nodes.
func countedInCluster(t *testing.T, cluster *servertest.Cluster, method, kind string) (sum float64) {
	t.Helper()
	for _, id := range cluster.IDs() {
		sum += metric(t, cluster, id, "acquired_call_seconds_count", fmt.Sprintf("method=%q", method), fmt.Sprintf("kind=%q", kind))
	}
	return sum
}

// TestRefusedTransferIsRecordedAsRefused: alone or in a batch, at the leader or a follower, a transfer leaves the
// same log lines, and counts once.
func TestRefusedTransferIsRecordedAsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log callLog
		cluster := servertest.Start(t, servertest.Options{Configure: log.configure})
		operator := cluster.Operator()
		seed(t, operator, "/account/a", "/account/empty")
		cluster.Principal("/user/teller")
		cluster.Clause("/account", "View")
		cluster.Clause("/account", "Spend")
		leader, follower := leaderOf(t, operator), followerOf(t, cluster, operator)
		sent := 0.0
		for _, node := range []string{leader, follower} {
			for _, way := range []string{"batched", "alone"} {
				teller := cluster.As("/user/teller", node)
				ledger := teller.Ledger
				if way == "alone" {
					ledger = pb.NewLedgerClient(teller.Node(servertest.Address(node)))
				}
				id := way + "-at-" + node
				log.take(t)
				_, err := ledger.Transfer(client.WithRequestID(t.Context(), id), overdraw())
				if !errors.Is(err, fault.Insufficient) {
					t.Fatalf("%s: got %v, want insufficient", id, err)
				}
				line := loggedCall{Self: node, Method: pb.Ledger_Transfer_FullMethodName, Kind: "insufficient", Caller: "/user/teller", RequestID: id, Error: err.Error()}
				want := []loggedCall{line}
				if node == follower {
					line.Self, line.Node = leader, follower
					want = append(want, line)
				}
				if diff := cmp.Diff(want, log.take(t)); diff != "" {
					t.Errorf("%s: the log differs (-want +got):\n%s", id, diff)
				}
				sent++
				if got := countedInCluster(t, cluster, pb.Ledger_Transfer_FullMethodName, "insufficient"); got != sent {
					t.Errorf("%s: the cluster has counted %v refused transfers, want %v", id, got, sent)
				}
			}
		}
		var calls, failed uint64
		for _, id := range cluster.IDs() {
			res, err := cluster.Dial(id).Cluster.Callers(t.Context(), &pb.CallersRequest{})
			if err != nil {
				t.Fatal(err)
			}
			for _, count := range res.Counts {
				if count.Caller == "/user/teller" && count.Method == pb.Ledger_Transfer_FullMethodName {
					calls += count.Calls
					failed += count.Failed
				}
			}
		}
		if calls != 4 || failed != 4 {
			t.Errorf("the teller is listed with %d transfers, of which %d failed, want 4 and 4", calls, failed)
		}
		if got := countedInCluster(t, cluster, pb.Batch_Execute_FullMethodName, "ok"); got != 0 {
			t.Errorf("the cluster has counted %v batches besides their calls", got)
		}
	})
}

// TestEachCallOfABatchIsRecorded covers mixed outcomes, names that must not become labels, and batches that fail as a whole.
func TestEachCallOfABatchIsRecorded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log callLog
		cluster := servertest.Start(t, servertest.Options{Configure: log.configure})
		operator := cluster.Operator()
		seed(t, operator, "/account/a", "/account/empty")
		follower := followerOf(t, cluster, operator)
		batches := pb.NewBatchClient(cluster.Dial(follower).Node(servertest.Address(follower)))
		want := func(lines ...string) {
			t.Helper()
			var got []string
			for _, c := range log.take(t) {
				if c.Self == follower {
					got = append(got, strings.Join(strings.Fields(fmt.Sprintln(strings.TrimPrefix(c.Method, "/acquired.v1."), c.Command, c.RequestID, c.Kind)), " "))
				}
			}
			if diff := cmp.Diff(lines, got); diff != "" {
				t.Errorf("the log differs (-want +got):\n%s", diff)
			}
		}
		long := strings.Repeat("x", 1000)
		writes := &pb.BatchRequest{Calls: []*pb.BatchCall{
			batchCall(t, "ledger.transfer", "paid", onePayment("paid")),
			batchCall(t, "ledger.transfer", "refused", overdraw()),
			batchCall(t, "ledger.create_asset", "asset", &pb.CreateAssetRequest{Code: "EUR"}),
			{Command: long, RequestId: long},
		}}
		log.take(t)
		succeeds(t)(batches.Execute(t.Context(), writes))
		want("Ledger/Transfer paid ok", "Ledger/Transfer refused insufficient", "Ledger/CreateAsset asset ok", "Batch/Execute "+long[:80]+" "+long[:80]+" invalid")
		if got := metric(t, cluster, follower, "acquired_call_seconds_count", "xxx"); got != 0 {
			t.Errorf("an unknown command is a label of %v calls", got)
		}

		reads := &pb.BatchRequest{Calls: []*pb.BatchCall{
			batchCall(t, "ledger.balance", "found", &pb.BalanceRequest{Path: "/account/a"}),
			batchCall(t, "ledger.balance", "missing", &pb.BalanceRequest{Path: "/account/none"}),
		}}
		succeeds(t)(batches.Read(t.Context(), reads))
		want("Ledger/Balance found ok", "Ledger/Balance missing not_found")
		for _, kind := range []string{"ok", "not_found"} {
			if got := countedInCluster(t, cluster, pb.Ledger_Balance_FullMethodName, kind); got != 1 {
				t.Errorf("the cluster has counted %v balances as %s, want 1", got, kind)
			}
		}

		if _, err := batches.Execute(client.WithRequestID(t.Context(), "empty"), &pb.BatchRequest{}); !errors.Is(err, fault.Invalid) {
			t.Errorf("an empty batch: got %v, want invalid", err)
		}
		want("Batch/Execute empty invalid")

		for _, id := range cluster.IDs() {
			if id != follower {
				cluster.StopNode(id)
			}
		}
		if _, err := batches.Read(t.Context(), reads); !errors.Is(err, fault.Unavailable) {
			t.Errorf("reads without a quorum: got %v, want unavailable", err)
		}
		want("Ledger/Balance found unavailable", "Ledger/Balance missing unavailable")
	})
}

const (
	someTraceID     = "0123456789abcdef0123456789abcdef"
	someTraceparent = "00-" + someTraceID + "-0123456789abcdef-01"
)

// TestLogHasTheCallersTraceID: that needs no collector, and works over REST too.
func TestLogHasTheCallersTraceID(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log callLog
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) { log.configure(c); withHTTPS(c) }})
		operator := cluster.Operator()
		seed(t, operator, "/account/a")
		pair, err := cluster.Authority().IssueOperator("operator", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		web := overHTTPS(t, cluster, "node1", &pair)
		for header, want := range map[string]string{someTraceparent: someTraceID, "malformed": ""} {
			log.take(t)
			ctx := metadata.AppendToOutgoingContext(t.Context(), "traceparent", header)
			succeeds(t)(operator.Ledger.Balance(ctx, &pb.BalanceRequest{Path: "/account/a"}))
			web.ask("GET", "/v1/ledger/balance?path=/account/a", nil, "traceparent", header)
			if got := log.take(t); len(got) != 2 || got[0].TraceID != want || got[1].TraceID != want {
				t.Errorf("with traceparent %s: got %+v, want two calls with the trace id %q", header, got, want)
			}
		}
	})
}

// TestCallsHaveSpans: a batched call has a span like that of a single call, and the Go client's caller finds its call
// in its own trace.
func TestCallsHaveSpans(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log callLog
		spans := tracetest.NewSpanRecorder()
		tracing := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) { log.configure(c); c.Tracing = tracing }})
		seed(t, cluster.Operator(), "/account/a", "/account/empty")
		cluster.Principal("/user/teller")
		cluster.Clause("/account", "View")
		cluster.Clause("/account", "Spend")
		config := cluster.Bearer(cluster.Credential("/user/teller").Token)
		hook := otelgrpc.NewClientHandler(otelgrpc.WithTracerProvider(tracing), otelgrpc.WithPropagators(propagation.TraceContext{}))
		config.DialOptions = append(config.DialOptions, grpc.WithStatsHandler(hook))
		teller, err := client.Dial(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		defer teller.Close()

		// transfer returns the trace id of the call.
		transfer := func(ctx context.Context, id string) string {
			log.take(t)
			spans.Reset()
			if _, err := teller.Ledger.Transfer(client.WithRequestID(ctx, id), overdraw()); !errors.Is(err, fault.Insufficient) {
				t.Fatalf("%s: got %v, want insufficient", id, err)
			}
			lines := log.take(t)
			if len(lines) != 1 {
				t.Fatalf("%s: got the log lines %+v, want one", id, lines)
			}
			var got []string
			for _, span := range spans.Ended() {
				values := make(map[string]string)
				for _, a := range span.Attributes() {
					values[string(a.Key)] = a.Value.AsString()
				}
				if values["acquired.kind"] != "" && strings.HasPrefix(span.Name(), "acquired.v1.") {
					got = append(got, fmt.Sprintln(span.SpanContext().TraceID(), span.Name(), values["acquired.caller"], values["acquired.request_id"], values["acquired.kind"]))
				}
			}
			want := []string{fmt.Sprintln(lines[0].TraceID, "acquired.v1.Ledger/Transfer /user/teller", id, "insufficient")}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s: the spans differ (-want +got):\n%s", id, diff)
			}
			return lines[0].TraceID
		}
		transfer(t.Context(), "batched")
		ctx, own := tracing.Tracer("shop").Start(t.Context(), "checkout")
		defer own.End()
		if got, want := transfer(ctx, "traced"), own.SpanContext().TraceID().String(); got != want {
			t.Errorf("the call is in the trace %s, want the caller's, %s", got, want)
		}
	})
}

// TestFollowerThatLeavesIsNoFailure: leaving is how a followed read ends, and unavailable calls raise an alert.
func TestFollowerThatLeavesIsNoFailure(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1, Configure: withHTTP}, func(t *testing.T, s *followSite) {
		for balance, err := range client.Follow(t.Context(), s.Operator().Ledger.Balance, balanceOfA) {
			succeeds(t)(balance, err)
			break
		}
		synctest.Wait()
		for kind, want := range map[string]float64{"ok": 1, "unavailable": 0} {
			if got := countedInCluster(t, s.Cluster, pb.Live_Follow_FullMethodName, kind); got != want {
				t.Errorf("got %v followed reads counted as %s, want %v", got, kind, want)
			}
		}
	})
}

func TestTraceOfAFollowerDoesNotGrow(t *testing.T) {
	spans := tracetest.NewSpanRecorder()
	tracing := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))
	testFollowing(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) { c.Tracing = tracing }}, func(t *testing.T, s *followSite) {
		f := s.streamAt("node1", "traceparent", someTraceparent)
		countSpans := func() (n int) {
			for _, span := range spans.Ended() {
				if span.SpanContext().TraceID().String() == someTraceID {
					n++
				}
			}
			return n
		}
		first := countSpans()
		wait(t, time.Minute)
		f.wantBalances(t, served, "0.00")
		if got := countSpans(); got != first || first == 0 {
			t.Errorf("after a minute: got %d spans, want still %d", got, first)
		}
	})
}
