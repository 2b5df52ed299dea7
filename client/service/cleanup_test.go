package service_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"acquired/client"
	"acquired/client/service"
	"acquired/proto/fault"
)

// network loses the answers to calls while it is down, or holds the calls themselves back.
type network struct {
	isDown     atomic.Bool
	holdsCalls bool
	// held has the first call that was held back.
	held   chan func() error
	onLoss func()
}

func (n *network) intercept(ctx context.Context, method string, req, res any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	if !n.isDown.Load() {
		return invoke(ctx, method, req, res, conn, options...)
	}
	// A call that is never sent would have a definite outcome, so send another in its place.
	sent := method
	if n.holdsCalls {
		sent += "Lost"
		select {
		case n.held <- func() error { return invoke(context.WithoutCancel(ctx), method, req, res, conn) }:
		default:
		}
	}
	_ = invoke(ctx, sent, req, res, conn, options...)
	n.onLoss()
	return status.Error(codes.Unavailable, "the network is down")
}

func (s *shop) useBadNetwork(holdsCalls bool) *network {
	n := &network{holdsCalls: holdsCalls, held: make(chan func() error, 1), onLoss: func() {}}
	config := s.Config()
	config.Timeout, config.DialOptions = 5*time.Second, []grpc.DialOption{grpc.WithChainUnaryInterceptor(n.intercept)}
	s.llm = service.New(s.DialConfig(config), "/resource/llm")
	return n
}

func TestHangUpDuringReserve(t *testing.T) {
	for name, test := range map[string]struct {
		orderID, requestID       string
		isOvertaken, isDuplicate bool
	}{
		"without an id":         {},
		"with an id":            {orderID: "order"},
		"with a request id":     {requestID: "own"},
		"overtaken":             {isOvertaken: true},
		"overtaken, with an id": {orderID: "order", isOvertaken: true},
		"of a duplicate":        {orderID: "order", isDuplicate: true},
	} {
		t.Run(name, func(t *testing.T) {
			withShop(t, func(t *testing.T, s *shop) {
				s.order.ID = test.orderID
				n, wantReserved := s.useBadNetwork(test.isOvertaken), "0.00"
				if test.isDuplicate {
					s.reserve(t.Context())
					wantReserved = "1.00"
				}
				ctx, hangUp := context.WithCancel(t.Context())
				if test.requestID != "" {
					ctx = client.WithRequestID(ctx, test.requestID)
				}
				n.onLoss = func() {
					hangUp()
					n.isDown.Store(false)
				}
				n.isDown.Store(true)
				if _, err := s.llm.Reserve(ctx, s.order); !errors.Is(err, context.Canceled) {
					t.Fatalf("got %v, want a cancellation", err)
				}
				if test.isOvertaken {
					must(t, (<-n.held)())
				}
				s.wantFunds("0.00", wantReserved)
				s.reserve(t.Context()) // the user can retry
				s.wantFunds("0.00", "1.00")
			})
		})
	}
}

func TestDeadlineDuringReserve(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		n := s.useBadNetwork(false)
		n.isDown.Store(true)
		start := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := s.llm.Reserve(ctx, s.order); err == nil || time.Since(start) > 2*time.Second {
			t.Fatalf("got %v after %s, want an error soon after the deadline", err, time.Since(start))
		}
		time.Sleep(time.Minute)
		s.wantFunds("0.00", "1.00")
		n.isDown.Store(false)
		time.Sleep(5 * time.Second)
		s.wantFunds("0.00", "0.00")
	})
}

func TestCloseOutlastsAnOutage(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		n := s.useBadNetwork(true)
		sale := s.reserve(t.Context())
		sale.Add(tokens(7))
		n.isDown.Store(true)
		if err := sale.Close(); !errors.Is(err, fault.Unavailable) {
			t.Fatalf("got %v, want an outage", err)
		}
		time.Sleep(time.Minute)
		s.wantFunds("0.00", "1.00")
		n.isDown.Store(false)
		time.Sleep(15 * time.Second)
		s.wantFunds("0.07", "0.00")
	})
}
