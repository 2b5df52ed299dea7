package cluster

import (
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
)

func TestHashVerify(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name  string
		nodes []*pb.NodeHash
		ok    bool
	}{
		{"same", []*pb.NodeHash{{Id: "a", Index: 5, Hash: "x"}, {Id: "b", Index: 5, Hash: "x"}}, true},
		{"different", []*pb.NodeHash{{Id: "a", Index: 5, Hash: "x"}, {Id: "b", Index: 5, Hash: "y"}}, false},
		{"other indexes say nothing", []*pb.NodeHash{{Id: "a", Index: 5, Hash: "x"}, {Id: "b", Index: 6, Hash: "y"}}, true},
		{"no answer", []*pb.NodeHash{{Id: "a", Index: 5, Hash: "x"}, {Id: "b", Index: 5, Error: "away"}}, false},
		{"third differs", []*pb.NodeHash{{Id: "a", Index: 5, Hash: "x"}, {Id: "b", Index: 5, Hash: "x"}, {Id: "c", Index: 5, Hash: "z"}}, false},
		{"same audit logs", []*pb.NodeHash{withAuditHead("a", 2, "p"), withAuditHead("b", 2, "p")}, true},
		{"audit logs of the same length", []*pb.NodeHash{withAuditHead("a", 2, "p"), withAuditHead("b", 2, "q")}, false},
		{"one empty audit log", []*pb.NodeHash{withAuditHead("a", 0, ""), withAuditHead("b", 1, "p")}, false},
		{"an older node says nothing", []*pb.NodeHash{{Id: "a", Index: 5, Hash: "x"}, withAuditHead("b", 2, "p")}, true},
		{"an older node hides nothing", []*pb.NodeHash{{Id: "a", Index: 5, Hash: "x"}, withAuditHead("b", 2, "p"), withAuditHead("c", 2, "q")}, false},
	}
	for _, test := range tests {
		if err := verifyHashes(&pb.HashResponse{Nodes: test.nodes}); (err == nil) != test.ok {
			t.Errorf("%s: got %v, want ok %t", test.name, err, test.ok)
		}
	}
}

func TestHashReportsADifferenceBeforeASilentNode(t *testing.T) {
	t.Parallel()
	nodes := []*pb.NodeHash{{Id: "a", Index: 5, Error: "away"}, {Id: "b", Index: 5, Hash: "x"}, {Id: "c", Index: 5, Hash: "y"}}
	if err := verifyHashes(&pb.HashResponse{Nodes: nodes}); err == nil || !strings.Contains(err.Error(), "b and c differ") {
		t.Errorf("got %v, want that b and c differ", err)
	}
}

func withAuditHead(node string, lines uint64, hash string) *pb.NodeHash {
	return &pb.NodeHash{Id: node, Index: 5, Hash: "x", AuditHead: &pb.AuditPosition{Lines: lines, Hash: hash}}
}

func TestVerifyTakeOver(t *testing.T) {
	t.Parallel()
	tests := []struct {
		res *pb.ResumeResponse
		ok  bool
	}{
		{&pb.ResumeResponse{Generation: 1, TakenOver: []string{"main"}}, true},
		{&pb.ResumeResponse{GenerationWarning: "the original cluster is still serving"}, false},
		{&pb.ResumeResponse{Paused: []*pb.PausedPart{{Kind: "store"}}}, false},
	}
	for _, test := range tests {
		if err := verifyTakeOver(t.Output(), test.res); (err == nil) != test.ok {
			t.Errorf("%v: got %v, want ok %t", test.res, err, test.ok)
		}
	}
}

func TestStatusSaysWhenTheQuorumIsLost(t *testing.T) {
	t.Parallel()
	up, down := NodeStatus{Suffrage: "voter", Version: "v1"}, NodeStatus{Suffrage: "voter"}
	standby := NodeStatus{Suffrage: "standby", Version: "v1"}
	for name, test := range map[string]struct {
		nodes []NodeStatus
		want  bool
	}{
		"an election":           {[]NodeStatus{up, up, down}, false},
		"one of three":          {[]NodeStatus{up, down, down}, true},
		"half":                  {[]NodeStatus{up, down}, true},
		"a standby has no vote": {[]NodeStatus{up, standby, down, down}, true},
		"not formed yet":        {[]NodeStatus{{Suffrage: "none", Version: "v1"}}, false},
	} {
		var got strings.Builder
		Status{Nodes: test.nodes}.Table(&got)
		if strings.Contains(got.String(), "quorum is lost") != test.want {
			t.Errorf("%s: got %q, want a lost quorum: %t", name, &got, test.want)
		}
	}
}
