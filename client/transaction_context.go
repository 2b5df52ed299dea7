package client

import (
	"context"
	"slices"
	"strconv"

	"google.golang.org/grpc/metadata"

	"acquired/proto/fault"
)

// A callIdentity is the token and the request id that a context sets, with the functions of this package
// or as gRPC metadata. A field is empty if the context does not set it.
type callIdentity struct {
	tokens, requestIDs []string
}

func identityOf(ctx context.Context) callIdentity {
	headers, _ := metadata.FromOutgoingContext(ctx)
	identity := callIdentity{tokens: headers.Get(headerAuthorization), requestIDs: headers.Get(headerRequestID)}
	if token, ok := tokenOf(ctx); ok {
		identity.tokens = append(identity.tokens, authorizationFor(token))
	}
	if id, ok := RequestID(ctx); ok {
		identity.requestIDs = append(identity.requestIDs, id)
	}
	return identity
}

// checkStepIdentities refuses a step whose token or request id would be dropped, because the transaction is
// sent with those of ctx. A dry run stores nothing under its request id, so it may have any.
func checkStepIdentities(ctx context.Context, steps []callIdentity, dryRun bool) error {
	commit := identityOf(ctx)
	for i, step := range steps {
		var what string
		switch {
		case len(step.tokens) > 0 && !slices.Equal(step.tokens, commit.tokens):
			what = "token"
		case len(step.requestIDs) > 0 && !slices.Equal(step.requestIDs, commit.requestIDs) && !dryRun:
			what = "request id"
		default:
			continue
		}
		refusal := fault.Invalid.New("step %d: its %s differs from the transaction's: all steps share that of the context of Commit or DryRun", i, what)
		return refusal.With("step", strconv.Itoa(i))
	}
	return nil
}
