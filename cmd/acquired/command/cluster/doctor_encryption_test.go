package cluster

import (
	"regexp"
	"testing"
)

func TestDiagnoseEncryption(t *testing.T) {
	node := func(id, key, old string, plainStores ...string) examinedNode {
		return examinedNode{NodeStatus: NodeStatus{ID: id}, nodeEncryption: nodeEncryption{DiskKey: key, OldDiskKey: old, plainStores: plainStores}}
	}
	down := examinedNode{NodeStatus: NodeStatus{ID: "c"}, Error: "unavailable"}
	tests := []struct {
		name  string
		nodes []examinedNode
		want  []string
	}{
		{"no keys", []examinedNode{node("a", "", ""), down}, nil},
		{"a silent node is not called plain", []examinedNode{node("a", "K", ""), down}, nil},
		{"mixed", []examinedNode{node("a", "K", ""), node("b", "", "")}, []string{"plain text on b;"}},
		{"rotated", []examinedNode{node("a", "L", "K"), node("b", "M", "")}, []string{"K can be destroyed.* of a, and"}},
		{"turned off", []examinedNode{node("a", "", "K")}, []string{"K can be destroyed"}},
		{"shared key in use", []examinedNode{node("a", "L", "K"), node("b", "K", "")}, []string{"^keep .* K, which still encrypts b;"}},
		{"shared key rotated", []examinedNode{node("a", "L", "K"), node("b", "L", "K")}, []string{"destroyed.* of a, b,", "destroyed.* of a, b,"}},
		{"a node is down", []examinedNode{node("a", "L", "K"), down}, []string{"^keep .* K, which may still encrypt c;"}},
		{"each store once", []examinedNode{node("a", "K", "", "x", "y"), node("b", "L", "", "x")}, []string{"store x ", "store y "}},
	}
	for _, test := range tests {
		got := diagnoseEncryption(test.nodes)
		if len(got) != len(test.want) {
			t.Errorf("%s: got %v, want %q", test.name, got, test.want)
			continue
		}
		for i, want := range test.want {
			if !regexp.MustCompile(want).MatchString(got[i].Problem + "; " + got[i].Advice) {
				t.Errorf("%s: got %v, want %q", test.name, got[i], want)
			}
		}
	}
}
