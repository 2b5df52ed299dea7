package limit

import (
	"context"
	"net"
	"sync"
)

type waiterKey struct{}

// WithWaiterSlot is a ConnContext for an HTTP server. It gives each connection one slot, which a request must take
// before it waits for memory with its body unread. Several unread bodies could use up the HTTP/2 flow control window
// of the connection and block its other requests, but a single one cannot.
func WithWaiterSlot(ctx context.Context, _ net.Conn) context.Context {
	return context.WithValue(ctx, waiterKey{}, new(sync.Mutex))
}

// TryWaiterSlot takes the slot of the request's connection without blocking. It returns false if the connection has no
// slot, or if another request holds it. Otherwise the caller must call release when it has finished waiting.
func TryWaiterSlot(ctx context.Context) (release func(), ok bool) {
	slot, ok := ctx.Value(waiterKey{}).(*sync.Mutex)
	if !ok || !slot.TryLock() {
		return nil, false
	}
	return slot.Unlock, true
}
