package client

import (
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestUnknownCallMeansOlderRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		n.serve(t, "n1:1", &service{})
		_, err := n.client(t, "n1:1").Usage.Imports(t.Context(), &pb.UsageImportsRequest{})
		if !fault.IsOlderRelease(err) {
			t.Errorf("got %v, want the refusal of an older release", err)
		}
	})
}
