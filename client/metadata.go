package client

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"acquired/proto/fault"
)

// checkMetadata refuses the headers that gRPC sends, but that every gRPC server answers like a failure
// of its own. They appear when a program passes on those of an HTTP request.
func checkMetadata(ctx context.Context) error {
	headers, _ := metadata.FromOutgoingContext(ctx)
	if len(headers["connection"]) > 0 {
		return fault.Invalid.New(`the call's metadata has the header "connection", which HTTP/2 forbids`)
	}
	if count := len(headers["host"]); count > 1 {
		return fault.Invalid.New(`the call's metadata has %d headers "host": at most one is allowed`, count)
	}
	return nil
}

// unsentFault returns the fault of a call that never left the client. gRPC reports metadata that is
// malformed or too large as Internal, which would otherwise be retried as an outage.
func unsentFault(err error) error {
	refusal := status.Convert(err)
	if refusal.Code() == codes.Internal && len(refusal.Details()) == 0 {
		return fault.Invalid.New("the call cannot be sent: %s", refusal.Message())
	}
	return fault.FromGRPC(err)
}
