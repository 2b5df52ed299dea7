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

// A hung process keeps its connections open, so it looks just like a slow call. To tell them apart, the
// client sends a health check to a silent node. A running node responds at once. If the node does not,
// the attempt is cancelled early.

// liveness records when a node last responded.
type liveness struct {
	lastHeard atomic.Int64 // in nanoseconds since 1970
	probing   atomic.Bool
}

// maxSilence returns how long a node may be silent during an attempt with the given timeout.
func maxSilence(timeout time.Duration) time.Duration { return timeout / 6 }

// watchForSilence calls cancel, from another goroutine, if the node stays silent for the given time
// before ctx ends. The caller must call stop. With extendableTimeout, the allowed silence grows as the
// attempt runs, because more work would be lost. conn is the call's connection, which n may replace once the call
// has ended.
func (n *node) watchForSilence(ctx context.Context, conn *grpc.ClientConn, p timeoutPolicy, silence time.Duration, cancel func()) (stop func() bool) {
	begin := time.Now()
	return time.AfterFunc(silence/2, func() {
		for ctx.Err() == nil {
			last := begin
			if heard := time.Unix(0, n.lastHeard.Load()); heard.After(begin) {
				last = heard
			}
			if p == extendableTimeout {
				silence = max(silence, min(last.Sub(begin), initialAttemptTimeout))
			}
			if time.Since(last) >= silence {
				cancel()
				return
			}
			n.probeHealth(ctx, conn, silence/2)
		}
	}).Stop
}

// probeHealth sends a health check, unless one is already in progress, and returns after wait. Even a
// refusal shows that the node is alive.
func (n *node) probeHealth(ctx context.Context, conn *grpc.ClientConn, wait time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if n.probing.CompareAndSwap(false, true) {
		_, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
		n.probing.Store(false)
		if code := status.Code(err); code != codes.DeadlineExceeded && code != codes.Canceled && code != codes.Unavailable {
			n.markAlive()
		}
	}
	<-ctx.Done()
}

// markAlive records that the node has just responded.
func (n *node) markAlive() { n.lastHeard.Store(time.Now().UnixNano()) }
