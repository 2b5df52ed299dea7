package limit

import (
	"context"
	"net"
	"sync"
)

type waiterKey struct{}

// WithWaiterSlot is a ConnContext for an HTTP server. It lets one request of the connection wait unread.
func WithWaiterSlot(ctx context.Context, _ net.Conn) context.Context {
	return context.WithValue(ctx, waiterKey{}, new(sync.Mutex))
}

// TryWaiterSlot takes the slot of a request's connection, if it is free.
func TryWaiterSlot(ctx context.Context) (release func(), ok bool) {
	slot, ok := ctx.Value(waiterKey{}).(*sync.Mutex)
	if !ok || !slot.TryLock() {
		return nil, false
	}
	return slot.Unlock, true
}
