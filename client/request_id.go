package client

import "context"

// RequestID returns the id that [WithRequestID] has put into a context, if any.
func RequestID(ctx context.Context) (id string, ok bool) {
	id, ok = ctx.Value(requestIDKey{}).(string)
	return id, ok
}
