package cluster

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	pb "acquired/proto/acquired/v1"
)

// TestRankCallers: the top caller and the top method are those of the whole cluster, not of one node.
func TestRankCallers(t *testing.T) {
	t.Parallel()
	got := rankCallers([]*pb.CallerCount{
		{Caller: "/user/ann", Method: "Check", Calls: 9},
		{Caller: "/user/bo", Method: "Transfer", Calls: 3, Failed: 1},
		{Caller: "/user/bo", Method: "Balance", Calls: 5},
		{Caller: "/user/bo", Method: "Transfer", Calls: 4, Failed: 2},
	})
	want := []busyCaller{{"/user/bo", 12, 3, "Transfer"}, {"/user/ann", 9, 0, "Check"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
