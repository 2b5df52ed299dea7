package compat

import (
	"errors"
	"testing"

	"google.golang.org/grpc/metadata"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestOnlyAnOlderClientGetsAHeldSyncAsAnError(t *testing.T) {
	older := metadata.Pairs("user-agent", releasedUserAgent, "acquired-request-id", "1")
	held := &pb.SyncSourceResponse{NeedsForce: "too many", Failure: "too many, so those changes wait"}
	for name, test := range map[string]struct {
		header metadata.MD
		res    *pb.SyncSourceResponse
		want   error
	}{
		"format 3":    {older, held, fault.Conflict},
		"its dry run": {older, &pb.SyncSourceResponse{NeedsForce: "too many"}, nil},
		"format 4":    {metadata.Join(older, metadata.Pairs(headerFormat, "4")), held, nil},
		"REST":        {metadata.Pairs("acquired-request-id", "1"), held, nil},
	} {
		got := SyncError(metadata.NewIncomingContext(t.Context(), test.header), test.res)
		if !errors.Is(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
