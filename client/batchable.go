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

// isBatchable reports whether a call means the same in a batch, which has the client's context and
// credential, and no options.
func (c *Client) isBatchable(ctx context.Context, m api.Call, options []grpc.CallOption) bool {
	if m.Read && !m.Brief {
		return false
	}
	if !m.Read && (m.Alone || fingerprintOf(ctx) != "") { // a fingerprint is a header
		return false
	}
	_, hasToken := tokenOf(ctx)
	headers, _ := metadata.FromOutgoingContext(ctx)
	return !hasToken && len(headers) == 0 && !slices.ContainsFunc(options, isOwn) && !c.hookKeys.anyIn(ctx)
}

// isOwn reports whether the option is for one call alone. Generated clients give each the same.
func isOwn(option grpc.CallOption) bool {
	_, same := option.(grpc.StaticMethodCallOption)
	return !same
}

// maxHookKeys is the number of keys at which a client stops noting them, and sends every call alone.
const maxHookKeys = 64

// hookKeys are the context keys that the hooks in Config.DialOptions look up, such as that of a
// tracing library's span. A batch would hide their values from the hooks. Such keys are private, and
// a context cannot list its values, so the client notes which ones are asked for, beginning with the
// call that Dial makes. It is nil in a client without DialOptions.
type hookKeys struct {
	// shared is the context of batches. It answers only the keys of the package context itself.
	shared context.Context

	mu   sync.RWMutex
	keys []any
}

// observe returns a context that notes the keys that are looked up in it.
func (h *hookKeys) observe(ctx context.Context) context.Context {
	if h == nil {
		return ctx
	}
	return &observedContext{ctx, h}
}

func (h *hookKeys) note(key any) {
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
	c.keys.note(key)
	return c.Context.Value(key)
}
