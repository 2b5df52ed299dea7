package store

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// Terms with a special meaning to an echoPeer.
const (
	slowTerm    = 1000
	refusedTerm = 1001
)

// echoPeer answers each request with its term, which shows whose response a caller gets.
type echoPeer struct {
	statev1.UnimplementedPeerServer
	opened, open atomic.Int64
	listener     atomic.Pointer[bufconn.Listener]
	server       *grpc.Server
}

func (e *echoPeer) ReadIndexStream(stream statev1.Peer_ReadIndexStreamServer) error {
	e.opened.Add(1)
	e.open.Add(1)
	defer e.open.Add(-1)
	return answerEach(stream, func(_ context.Context, req *statev1.ReadIndexRequest) (*statev1.ReadIndexResponse, error) {
		switch req.Term {
		case slowTerm:
			<-time.After(time.Second)
		case refusedTerm:
			return nil, fault.Denied.New("refused")
		}
		return &statev1.ReadIndexResponse{Term: req.Term}, nil
	})
}

func (e *echoPeer) start(t *testing.T) {
	listener := bufconn.Listen(1 << 16)
	e.listener.Store(listener)
	server := grpc.NewServer(grpc.WaitForHandlers(true))
	statev1.RegisterPeerServer(server, e)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	e.server = server
}

type readIndexPool = streamPool[statev1.ReadIndexRequest, statev1.ReadIndexResponse]

func startEchoPeer(t *testing.T) (*echoPeer, readIndexPool) {
	t.Helper()
	peer := &echoPeer{}
	peer.start(t)
	conn, err := grpc.NewClient("passthrough:///peer", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return peer.listener.Load().DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return peer, newStreamPool(statev1.NewPeerClient(conn).ReadIndexStream)
}

func wantEcho(t *testing.T, pool readIndexPool, site, term uint64) {
	t.Helper()
	res, err := pool.ask(t.Context(), site, &statev1.ReadIndexRequest{Term: term})
	if err != nil || res.Term != term {
		t.Errorf("request %d: got %v, %v; want its own response", term, res, err)
	}
}

func (e *echoPeer) wantStreams(t *testing.T, opened, open int64) {
	t.Helper()
	synctest.Wait()
	if e.opened.Load() != opened || e.open.Load() != open {
		t.Errorf("got %d streams opened and %d open, want %d and %d", e.opened.Load(), e.open.Load(), opened, open)
	}
}

func TestRequestsReuseAStreamOfTheirSite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer, pool := startEchoPeer(t)
		for term := range uint64(10) {
			wantEcho(t, pool, 0, term)
		}
		peer.wantStreams(t, 1, 1)
		wantEcho(t, pool, 7, 10)
		peer.wantStreams(t, 2, 1)
	})
}

func TestLateResponseAnswersNoLaterRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, pool := startEchoPeer(t)
		wantEcho(t, pool, 0, 1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if res, err := pool.ask(ctx, 0, &statev1.ReadIndexRequest{Term: slowTerm}); err == nil {
			t.Fatalf("got %v, want a timeout", res)
		}
		wantEcho(t, pool, 0, 2)
	})
}

func TestStreamsOutliveRefusalsAndRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer, pool := startEchoPeer(t)
		wantEcho(t, pool, 0, 1)
		_, err := pool.ask(t.Context(), 0, &statev1.ReadIndexRequest{Term: refusedTerm})
		if !errors.Is(fault.FromGRPC(err), fault.Denied) {
			t.Errorf("got %v, want the refusal", err)
		}
		wantEcho(t, pool, 0, 2)
		peer.server.Stop()
		synctest.Wait()
		peer.start(t)
		wantEcho(t, pool, 0, 3)
	})
}

func TestIdleStreamsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer, pool := startEchoPeer(t)
		const requests = 3 * maxIdleStreams
		done := make(chan struct{})
		for range requests {
			go func() {
				wantEcho(t, pool, 0, slowTerm)
				done <- struct{}{}
			}()
		}
		for range requests {
			<-done
		}
		peer.wantStreams(t, requests, maxIdleStreams)
	})
}
