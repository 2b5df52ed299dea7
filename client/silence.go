package client

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// A process that hangs keeps its connections: all that shows is that it says
// nothing. A slow answer looks the same. So a node that is silent is asked for its
// health, which a node that runs gives at once, and an attempt ends early only at a
// node that does not give it.

// hearing is when a node said something last.
type hearing struct {
	heard  atomic.Int64 // in nanoseconds since 1970
	asking atomic.Bool
}

// silenceOf gives how long a node may say nothing during an attempt with the limit.
func silenceOf(limit time.Duration) time.Duration { return limit / 6 }

// listen calls end, from another goroutine, if the node says nothing for so long
// before ctx ends. The caller stops it. A patient attempt allows more silence the longer
// it has run, because more work would be lost.
func (n *node) listen(ctx context.Context, p pace, silence time.Duration, end func()) (stop func() bool) {
	begin, conn := time.Now(), n.connFor(ctx) // when the call has ended, the node may have another
	return time.AfterFunc(silence/2, func() {
		for ctx.Err() == nil {
			last := begin
			if heard := time.Unix(0, n.heard.Load()); heard.After(begin) {
				last = heard
			}
			if p == patient {
				silence = max(silence, min(last.Sub(begin), firstAttempt))
			}
			if time.Since(last) >= silence {
				end()
				return
			}
			n.ask(ctx, conn, silence/2)
		}
	}).Stop
}

// ask waits for as long as given, and meanwhile, unless another call does so already,
// asks the node for its health. A refusal is an answer, too.
func (n *node) ask(ctx context.Context, conn *grpc.ClientConn, wait time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if n.asking.CompareAndSwap(false, true) {
		_, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
		n.asking.Store(false)
		if code := status.Code(err); code != codes.DeadlineExceeded && code != codes.Canceled && code != codes.Unavailable {
			n.hear()
		}
	}
	<-ctx.Done()
}

// hear notes that the node said something.
func (n *node) hear() { n.heard.Store(time.Now().UnixNano()) }
