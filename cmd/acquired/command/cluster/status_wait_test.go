package cluster

import (
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestWhyUnhealthy(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(*pb.NodeStatus)
		want   string
	}{
		{"a little behind under writes", func(n *pb.NodeStatus) { n.Lag = 40 }, ""},
		{"restarted, and not reached by the leader", func(n *pb.NodeStatus) { *n.AgeMilliseconds = 3000 }, "b has not caught up (lag 0)"},
		{"without an age", func(n *pb.NodeStatus) { n.AgeMilliseconds = nil }, "b has not caught up (lag 0)"},
		{"stalled", func(n *pb.NodeStatus) { n.Healthy = false }, "b is not healthy"},
		{"without a vote", func(n *pb.NodeStatus) { n.Suffrage = "nonvoter" }, "b is still joining"},
		{"a silent standby", func(n *pb.NodeStatus) { n.Suffrage, n.Version = "standby", "" }, "b does not answer"},
		{"of the cluster's format", func(n *pb.NodeStatus) { n.Supports = 6 }, ""},
		{"rolled back too late", func(n *pb.NodeStatus) { n.Supports = 5 }, "b: its release supports only up to format 5, but the cluster is at format 6"},
		{"removed", func(n *pb.NodeStatus) { n.Suffrage, n.Version = "none", "" }, ""},
	} {
		node := &pb.NodeStatus{Id: "b", Suffrage: "voter", Healthy: true, Version: "v1", AgeMilliseconds: new(uint64(200))}
		test.change(node)
		got := whyUnhealthy(&pb.StatusResponse{Leader: "a", Format: 6, Nodes: []*pb.NodeStatus{node}}, time.Second)
		if got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}
