package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc"

	"acquired/proto/fault"
)

// An invoker makes one logical call, with all its attempts.
type invoker func(ctx context.Context, name string, request, response any, options ...grpc.CallOption) error

// intercepted wraps invoke in the interceptors of the Config. They see the same fault as the caller.
func (c *Client) intercepted(invoke invoker) grpc.UnaryInvoker {
	chain := func(ctx context.Context, name string, request, response any, _ *grpc.ClientConn, options ...grpc.CallOption) error {
		err := invoke(ctx, name, request, response, options...)
		return withContextError(ctx, err)
	}
	for _, interceptor := range slices.Backward(c.interceptors) {
		next := chain
		chain = func(ctx context.Context, name string, request, response any, conn *grpc.ClientConn, options ...grpc.CallOption) error {
			return interceptor(ctx, name, request, response, conn, next, options...)
		}
	}
	return chain
}

// withContextError makes an Unavailable fault match the error of the caller's context, if that has ended.
func withContextError(ctx context.Context, err error) error {
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok || f.Kind != fault.Unavailable {
		return err
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return f.With(detailContext, "canceled")
	}
	// The timer of a batch or of gRPC can fire just before that of ctx.
	deadline, limited := ctx.Deadline()
	if limited && !time.Now().Before(deadline) {
		return f.With(detailContext, "deadline_exceeded")
	}
	return err
}
