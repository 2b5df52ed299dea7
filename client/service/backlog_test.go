package service_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"acquired/client"
	"acquired/client/service"
	pb "acquired/proto/acquired/v1"
)

// queueCapacity is how many writes can wait in a client.
const queueCapacity = 8192

// outage makes calls hang, as a node that has stopped does.
type outage struct {
	hasBegun atomic.Bool
	over     chan struct{}
	// loneCalls counts the calls outside batches that it has held.
	loneCalls atomic.Int32
}

func (o *outage) intercept(ctx context.Context, method string, req, res any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	if o.hasBegun.Load() {
		if method != pb.Batch_Execute_FullMethodName {
			o.loneCalls.Add(1)
		}
		select {
		case <-o.over:
		case <-ctx.Done():
		}
	}
	return invoke(ctx, method, req, res, conn, options...)
}

// dialWithOutage returns a client that the shop uses from now on, and its outage, which has not begun.
func (s *shop) dialWithOutage() (*client.Client, *outage) {
	o := &outage{over: make(chan struct{})}
	config := s.Config()
	config.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(o.intercept)}
	c := s.DialConfig(config)
	s.llm = service.New(c, "/resource/llm")
	return c, o
}

// backlog is a number of calls that wait for the cluster.
type backlog struct {
	client  *client.Client
	callers sync.WaitGroup
}

func (b *backlog) addOrders(ctx context.Context, count int) {
	for range count {
		b.callers.Go(func() { b.client.Usage.Reserve(ctx, &pb.ReserveRequest{Resource: "/resource/llm"}) })
	}
	synctest.Wait()
}

func (b *backlog) addOtherWrites(ctx context.Context, count int) {
	for range count {
		b.callers.Go(func() { b.client.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "EUR"}) })
	}
	synctest.Wait()
}

// However many calls wait in the client during an outage, all delivered work is charged once.
func TestSalesAreChargedBehindABacklog(t *testing.T) {
	for name, test := range map[string]struct{ orders, otherWrites int }{
		"orders":       {orders: queueCapacity + 100},
		"other writes": {otherWrites: queueCapacity + 100},
		"both":         {orders: queueCapacity / 2, otherWrites: queueCapacity + 100},
	} {
		t.Run(name, func(t *testing.T) {
			withShop(t, func(t *testing.T, s *shop) {
				random := rand.New(rand.NewPCG(uint64(test.orders), uint64(test.otherWrites)))
				c, outage := s.dialWithOutage()
				s.order.ID = ""
				var sales []*service.Sale
				for range 8 {
					sales = append(sales, s.reserve(t.Context()))
				}

				outage.hasBegun.Store(true)
				patience, hangUp := context.WithCancel(t.Context())
				waiting := &backlog{client: c}
				waiting.addOrders(patience, test.orders)
				waiting.addOtherWrites(patience, test.otherWrites)
				var handlers sync.WaitGroup
				var cents int64
				for i, sale := range sales {
					used := 1 + random.Int64N(99)
					cents += used
					handlers.Go(func() { deliver(t, sale, used, i%2 == 0) })
				}
				synctest.Wait()
				hangUp()
				waiting.callers.Wait()
				close(outage.over)
				handlers.Wait()
				s.wantFunds(fmt.Sprintf("%d.%02d", cents/100, cents%100), "0.00")
			})
		})
	}
}

// deliver ends a sale as a handler does, with Add for a streamed answer and otherwise with Finish.
func deliver(t *testing.T, sale *service.Sale, used int64, isStreamed bool) {
	var err error
	if isStreamed {
		err = sale.Add(tokens(used))
	} else {
		_, err = sale.Finish(t.Context(), tokens(used))
	}
	if err != nil {
		t.Errorf("charge %d tokens: %v", used, err)
	}
	if err := sale.Close(); err != nil {
		t.Errorf("close a sale of %d tokens: %v", used, err)
	}
}

func TestWaitingOrdersLeaveRoomForOtherWrites(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		c, outage := s.dialWithOutage()
		outage.hasBegun.Store(true)
		patience, hangUp := context.WithCancel(t.Context())
		waiting := &backlog{client: c}
		// Thousands of calls outside batches would hold up the batches, so orders must use the whole queue.
		waiting.addOrders(patience, queueCapacity)
		if got := outage.loneCalls.Load(); got != 0 {
			t.Errorf("%d orders were sent alone although the queue had room, want 0", got)
		}
		waiting.addOrders(patience, 100)

		result := make(chan error)
		go func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, err := c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "EUR"})
			result <- err
		}()
		synctest.Wait()
		hangUp()
		waiting.callers.Wait()
		close(outage.over)
		must(t, <-result)
	})
}
