package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func mustDial(t *testing.T, config Config) *Client {
	t.Helper()
	c, err := Dial(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// echo takes 10 ms, and refuses a call with a description of what came with it.
func echo(ctx context.Context) *fault.Fault {
	time.Sleep(10 * time.Millisecond)
	headers, _ := metadata.FromIncomingContext(ctx)
	from, _ := peer.FromContext(ctx)
	certified := len(from.AuthInfo.(credentials.TLSInfo).State.PeerCertificates) > 0
	return fault.NotFound.New("%v %v %v %v", certified, headers[headerAuthorization], headers["tenant"], headers["span"])
}

type (
	spanKey      struct{}
	unrelatedKey struct{}
)

// sendSpan turns a value of the context into a header, as tracing libraries do.
func sendSpan(ctx context.Context, method string, request, response any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	if span, ok := ctx.Value(spanKey{}).(string); ok {
		ctx = metadata.AppendToOutgoingContext(ctx, "span", span)
	}
	return invoke(ctx, method, request, response, conn, options...)
}

// checkRandomCall makes the call that the seed stands for, and compares what the node saw with what was put in.
func checkRandomCall(t *testing.T, c *Client, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	draw := func() bool { return random.IntN(6) == 0 }
	id := fmt.Sprint(seed)
	ctx := context.WithValue(t.Context(), unrelatedKey{}, id)
	var (
		authorization, tenant, span string
		options                     []grpc.CallOption
		receiver                    peer.Peer
	)
	if draw() {
		ctx, authorization = WithToken(ctx, id), "Bearer "+id
	}
	if draw() {
		ctx, tenant = metadata.AppendToOutgoingContext(ctx, "tenant", id), id
	}
	if draw() {
		ctx, span = context.WithValue(ctx, spanKey{}, id), id
	}
	if draw() {
		options = append(options, grpc.Peer(&receiver))
	}
	timeout := time.Minute
	if draw() {
		timeout = time.Millisecond
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	begin := time.Now()
	var err error
	if random.IntN(2) == 0 {
		_, err = c.Ledger.Balance(ctx, &pb.BalanceRequest{}, options...)
	} else {
		_, err = c.Ledger.Transfer(ctx, &pb.TransferRequest{}, options...)
	}

	if timeout == time.Millisecond {
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(begin) != timeout {
			t.Errorf("seed %d: got %v after %s, want the deadline exceeded after %s", seed, err, time.Since(begin), timeout)
		}
		return
	}
	want := fmt.Sprintf("%v [%s] [%s] [%s]", authorization == "", authorization, tenant, span)
	if fmt.Sprint(err) != want {
		t.Errorf("seed %d: got %q, want %q", seed, err, want)
	}
	if len(options) > 0 && receiver.Addr == nil {
		t.Errorf("seed %d: the call option was ignored", seed)
	}
}

func TestCallsMeanTheSameAloneAndUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const calls = 300
		var batched, connections atomic.Int64
		batch := func(ctx context.Context, r *pb.BatchRequest) (*pb.BatchResponse, error) {
			batched.Add(int64(len(r.Calls) - 1))
			return refuse(r, 1, echo(ctx))
		}
		n := newNetwork(t)
		n.serve(t, "n1:1", &service{
			execute: batch, read: batch,
			balance:  func(ctx context.Context, _ *pb.BalanceRequest) (*pb.BalanceResponse, error) { return nil, echo(ctx) },
			transfer: func(ctx context.Context) (*pb.TransferResponse, error) { return nil, echo(ctx) },
		})
		pair, err := n.authority.IssuePrincipal("/workload/llm", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		config := n.config("n1:1").Stranger()
		config.Certificate, config.Key = pair.CertificatePEM, pair.KeyPEM
		config.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(sendSpan)}
		config.Dialer = func(ctx context.Context, address string) (net.Conn, error) {
			connections.Add(1)
			return n.dial(ctx, address)
		}
		c := mustDial(t, config)

		var all sync.WaitGroup
		for seed := range uint64(calls) {
			all.Go(func() { checkRandomCall(t, c, seed) })
		}
		all.Wait()
		for seed := range uint64(calls) {
			checkRandomCall(t, c, seed)
		}
		if batched.Load() < calls/4 || connections.Load() != 2 {
			t.Errorf("%d calls joined a batch, on %d connections: want at least %d, on 2", batched.Load(), connections.Load(), calls/4)
		}
		time.Sleep(time.Second) // for the echoes that nobody waits for
	})
}

func TestTokenNeverFallsBackToTheClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		var asked record
		n.serve(t, "n1:1", &service{transfer: func(ctx context.Context) (*pb.TransferResponse, error) {
			asked.add("%v", metadata.ValueFromIncomingContext(ctx, headerAuthorization))
			return nil, fault.Unauthenticated.New("revoked")
		}})
		config := n.config("n1:1").Stranger()
		config.Renew = func(context.Context) (*pb.Credential, error) {
			asked.add("renew")
			return &pb.Credential{Token: "own"}, nil
		}
		c := mustDial(t, config)
		for _, token := range []string{"", "two\nlines", strings.Repeat("a", maxToken+1), "hers"} {
			_, err := c.Ledger.Transfer(WithToken(t.Context(), token), &pb.TransferRequest{})
			wantFault(t, err, fault.Unauthenticated, fault.Definite)
		}
		asked.want(t, "renew", "[Bearer hers]")
	})
}

func TestInterceptorsSeeLogicalCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		n.serve(t, "n1:1", &service{execute: silent})
		var seen record
		named := func(name string) grpc.UnaryClientInterceptor {
			return func(ctx context.Context, method string, request, response any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
				err := invoke(ctx, method, request, response, conn, options...)
				if ctx.Value(spanKey{}) != nil {
					seen.add("%s %s %s %v", name, conn.Target(), method, errors.Is(err, context.DeadlineExceeded))
				}
				return err
			}
		}
		config := n.config("n1:1")
		config.Interceptors = []grpc.UnaryClientInterceptor{named("outer"), named("inner")}
		ctx := context.WithValue(minute(t), spanKey{}, "span")
		_, err := mustDial(t, config).Ledger.Transfer(ctx, &pb.TransferRequest{})
		wantFault(t, err, fault.Unavailable, fault.Unknown)
		const call = " passthrough:///n1:1 /acquired.v1.Ledger/Transfer true"
		seen.want(t, "inner"+call, "outer"+call)
	})
}

func TestFaultsMatchTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		n.serve(t, "n1:1", &service{
			execute: silent,
			balance: func(ctx context.Context, _ *pb.BalanceRequest) (*pb.BalanceResponse, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			},
			watch: func(_ *pb.WatchRequest, stream grpc.ServerStreamingServer[pb.WatchResponse]) error {
				<-stream.Context().Done()
				return stream.Context().Err()
			},
		})
		c := n.client(t, "n1:1")
		errorOf := func(_ any, err error) error { return err }
		pinned := pb.NewLedgerClient(c.Node("n1:1"))
		for name, call := range map[string]func(context.Context) error{
			"write":  func(ctx context.Context) error { return errorOf(c.Ledger.Transfer(ctx, &pb.TransferRequest{})) },
			"read":   func(ctx context.Context) error { return errorOf(c.Ledger.Balance(ctx, &pb.BalanceRequest{})) },
			"pinned": func(ctx context.Context) error { return errorOf(pinned.Balance(ctx, &pb.BalanceRequest{})) },
			"stream": func(ctx context.Context) error {
				stream, err := c.Acl.Watch(ctx, &pb.WatchRequest{})
				if err != nil {
					return err
				}
				return errorOf(stream.Recv())
			},
		} {
			check := func(ctx context.Context, want, other error) {
				for _, when := range []string{"during", "before"} {
					err := call(ctx)
					_, isFault := err.(*fault.Fault)
					if !isFault || !errors.Is(err, want) || errors.Is(err, other) || status.Code(err) != codes.Unavailable {
						t.Errorf("%v %s a %s: got %#v, want an unavailable fault that matches it", want, when, name, err)
					}
				}
			}
			check(minute(t), context.DeadlineExceeded, context.Canceled)
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Second, cancel)
			check(ctx, context.Canceled, context.DeadlineExceeded)
		}
	})
}

func TestBatchedCallKeepsTheDetailsOfItsFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stale := fault.Unserved(fault.Definite, "cut off").With(detailStale, "node1")
		n := newNetwork(t)
		n.serve(t, "n1:1", &service{
			read:    func(_ context.Context, r *pb.BatchRequest) (*pb.BatchResponse, error) { return refuse(r, 0, stale) },
			balance: func(context.Context, *pb.BalanceRequest) (*pb.BalanceResponse, error) { return nil, stale },
		})
		c := n.client(t, "n1:1")
		for _, which := range []string{"alone", "in a batch"} {
			ctx, cancel := context.WithCancel(t.Context())
			defer synctest.Wait()
			defer cancel()
			go func() {
				if _, err := c.Ledger.Balance(ctx, &pb.BalanceRequest{}); !isStale(err) {
					t.Errorf("%s: got %#v, want the detail stale", which, err)
				}
			}()
			synctest.Wait()
		}
	})
}

func TestAnswerOverTheLimitIsNoRefusal(t *testing.T) {
	n := newNetwork(t)
	n.serve(t, "n1:1", &service{transfer: func(ctx context.Context) (*pb.TransferResponse, error) {
		return &pb.TransferResponse{Index: 7}, grpc.SetHeader(ctx, metadata.Pairs(headerIndex, "7"))
	}})
	_, err := n.client(t, "n1:1").Ledger.Transfer(t.Context(), &pb.TransferRequest{}, grpc.MaxCallRecvMsgSize(1))
	wantFault(t, err, fault.Internal, fault.Unknown)
}

func TestDNSTarget(t *testing.T) {
	n := newNetwork(t)
	n.serve(t, "127.0.0.1:7400", &service{})
	mustDial(t, n.config("dns:///localhost:7400"))
	for _, address := range []string{"dns:///", "dns:///localhost", "dns://localhost:7400"} {
		wantFault(t, n.config(address).validate(), fault.Invalid, fault.Definite)
	}
}
