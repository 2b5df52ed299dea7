package client

import (
	"context"
	"reflect"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"acquired/proto/api"
)

// isBatchable reports whether a call can be batched without changing its meaning. A batch uses the
// client's own context and credential, so it cannot carry one call's token, headers or options.
func (c *Client) isBatchable(ctx context.Context, m api.Call, options []grpc.CallOption) bool {
	// Only cheap (Batchable) reads are batched.
	if m.Read && !m.Batchable {
		return false
	}
	// A write is marked Unbatched if the node does extra work for it besides running its command. A batch accepts no such
	// write except Usage.Reserve.
	if !m.Read && m.Unbatched && !isReservation(m) {
		return false
	}
	if !m.Read && fingerprintOf(ctx) != "" { // the fingerprint travels in a per-call header
		return false
	}
	_, hasToken := tokenOf(ctx)
	headers, _ := metadata.FromOutgoingContext(ctx)
	return !hasToken && len(headers) == 0 && !slices.ContainsFunc(options, isPerCallOption) && !c.hookKeys.anyIn(ctx)
}

// isPerCallOption reports whether the caller supplied the option. Generated clients add
// grpc.StaticMethod to every call.
func isPerCallOption(option grpc.CallOption) bool {
	_, isStatic := option.(grpc.StaticMethodCallOption)
	return !isStatic
}

// maxHookKeys limits the recorded keys. A client that reaches it stops batching.
const maxHookKeys = 64

// hookKeys keeps batching from hiding context values from the gRPC hooks in Config.DialOptions. For example, a tracing
// hook reads a span from each call's context, but a batched call is sent with the batch's context, which has no span.
//
// The client cannot know in advance which keys the hooks use, because keys are private and a context cannot list them.
// It therefore gives the hooks a context that records every lookup, starting with the call that Dial makes. A call
// whose context has a value for a recorded key is not batched. A client without DialOptions has a nil *hookKeys.
type hookKeys struct {
	// shared is the parent context of batches. Its only keys are internal to package context, and are
	// ignored.
	shared context.Context

	mu   sync.RWMutex
	keys []any
}

// observe returns a context that records the keys that are looked up in it.
func (h *hookKeys) observe(ctx context.Context) context.Context {
	if h == nil {
		return ctx
	}
	return &observedContext{ctx, h}
}

func (h *hookKeys) record(key any) {
	if key == nil || !reflect.TypeOf(key).Comparable() || h.shared.Value(key) != nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.keys) < maxHookKeys && !slices.Contains(h.keys, key) {
		h.keys = append(h.keys, key)
	}
}

// anyIn reports whether ctx may have a value that a hook would use.
func (h *hookKeys) anyIn(ctx context.Context) bool {
	if h == nil {
		return false
	}
	h.mu.RLock()
	keys := h.keys
	h.mu.RUnlock()
	return len(keys) == maxHookKeys || slices.ContainsFunc(keys, func(key any) bool { return ctx.Value(key) != nil })
}

type observedContext struct {
	context.Context
	keys *hookKeys
}

func (c *observedContext) Value(key any) any {
	c.keys.record(key)
	return c.Context.Value(key)
}
