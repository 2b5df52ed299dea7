package cluster

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestDiagnoseFormats(t *testing.T) {
	for _, test := range []struct {
		name                   string
		cluster, formatOfNode2 uint32
		want                   []string
	}{
		{"upgraded", 11, 11, nil},
		{"before the upgrade", 10, 10, nil},
		{"not reported", 11, 0, nil},
		{"rolled back too late", 11, 10, []string{"node2: its release supports only up to format 10, but the cluster is at format 11"}},
		{"not served", 9, 11, []string{": the cluster is at format 9, at which this release serves only cluster administration and backups"}},
	} {
		nodes := healthyNodes(time.Time{})
		nodes[1].Supports = test.formatOfNode2
		var got []string
		for _, f := range diagnoseFormats(test.cluster, "node1", nodes) {
			got = append(got, f.Node+": "+f.Problem)
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
	}
}
