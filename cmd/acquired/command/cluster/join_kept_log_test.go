package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestJoinCopiesKeepLog(t *testing.T) {
	t.Parallel()
	reported := func(keep time.Duration, size uint64) *pb.KeptLog {
		return &pb.KeptLog{KeepNanos: keep.Nanoseconds(), KeepBytes: size}
	}
	for name, test := range map[string]struct {
		reports [3]*pb.KeptLog
		// stored is limits.keep_log of node3 in the folder.
		stored      string
		node3IsDown bool
		allAreDown  bool
		want        limitsConfig
		warning     string
	}{
		"no node keeps it": {},
		"one of three":     {reports: [3]*pb.KeptLog{2: reported(48*time.Hour, 1<<30)}, want: limitsConfig{KeepLog: "48h"}},
		"the longest": {
			reports: [3]*pb.KeptLog{reported(time.Hour, 4<<30), reported(90*time.Minute, 1<<30), reported(90*time.Minute, 2<<30)},
			want:    limitsConfig{KeepLog: "1h30m0s", KeepLogBytes: 2 << 30},
		},
		"the folder is out of date": {stored: "2d"},
		"its node is down":          {stored: "2d", node3IsDown: true, want: limitsConfig{KeepLog: "48h"}, warning: "node3 did not report"},
		"the cluster is down":       {stored: "2d", allAreDown: true, want: limitsConfig{KeepLog: "48h"}, warning: "other nodes' directories"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newTestFolder(t)
			f.configure(func(c *AgentConfig) { c.Limits.KeepLog = test.stored }, "node3")
			members := f.reports(threeNodes...)
			for i := range members {
				members[i].keptLog = test.reports[i]
			}
			f.wantDiagnosis(members, "")
			if test.node3IsDown {
				members[2] = profileOf(NodeStatus{ID: "node3"}, nil)
			}
			if test.allAreDown {
				members = nil
			}
			got := f.join("node4", members, test.warning).Limits
			f.wantEqual("limits", got, test.want)
			_, err := got.keepLog()
			f.check(err)
		})
	}
}

func TestLimitsCanBeAppendedAfterJoin(t *testing.T) {
	t.Parallel()
	f := newTestFolder(t)
	members := f.reports(threeNodes...)
	members[0].keptLog = &pb.KeptLog{KeepNanos: time.Hour.Nanoseconds(), KeepBytes: defaultKeepLogBytes}
	f.join("node4", members, "")

	path := filepath.Join(f.dir, "node4", "agent.yaml")
	content, err := os.ReadFile(path)
	f.check(err)
	f.check(os.WriteFile(path, append(content, "limits:\n  keep_log: 7d\n"...), 0o600))
	f.wantEqual("limits", f.config("node4").Limits, limitsConfig{KeepLog: "7d"})
}

func TestCheckWarnsOfAReplacedKeepLog(t *testing.T) {
	t.Parallel()
	f := testFolder{t, t.TempDir()}
	_, err := clusterPlan{nodes: 1, hosts: []string{"127.0.0.1"}, basePort: defaultBasePort}.write(f.dir)
	f.check(err)
	c := f.config("node1")
	c.Limits = limitsConfig{KeepLog: "1h", KeepLogBytes: 2 << 30}
	joined, err := c.encodeForNewNode()
	f.check(err)
	for added, want := range map[string]string{
		"":                            "",
		"limits: {min_free_bytes: 1}": "ignored_keep_log=1h",
		"limits: {keep_log: 7d}":      "ignored_keep_log_bytes=2147483648",
		"limits: {keep_log: '0'}":     "",
		"limits: {keep_log: 7d, keep_log_bytes: 16777216}": "",
	} {
		f.write("node1/agent.yaml", string(joined)+added)
		var log strings.Builder
		f.check(f.config("node1").check(t.Context(), &log))
		got := log.String()
		if !strings.Contains(got, want) || want == "" && strings.Contains(got, "keep_log") {
			t.Errorf("with %q: got the log %q, want %q", added, got, want)
		}
	}
}
