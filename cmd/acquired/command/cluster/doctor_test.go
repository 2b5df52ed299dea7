package cluster

import (
	"archive/tar"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// healthyNodes are three nodes with nothing to mend.
func healthyNodes(now time.Time) []examinedNode {
	var nodes []examinedNode
	for _, id := range []string{"node1", "node2", "node3"} {
		nodes = append(nodes, examinedNode{
			NodeStatus: NodeStatus{ID: id, Address: id + ":7400", Suffrage: "voter", Healthy: true, Version: "v1"},
			ClockAhead: 3 * time.Hour, ClockDoubt: time.Millisecond, // it is this machine that is wrong
			DiskFree: 80 << 30, DiskSize: 100 << 30, StateBytes: 1 << 30, LogBytes: 1 << 28, LogWrite: 2 * time.Millisecond,
			CertificateExpires: now.Add(365 * 24 * time.Hour),
		})
	}
	return nodes
}

// TestDiagnose: one fault gives one finding, which names the node and what to do.
func TestDiagnose(t *testing.T) {
	now := time.Date(2026, 12, 19, 0, 0, 0, 0, time.UTC)
	tests := []struct {
		name  string
		harm  func(nodes []examinedNode) (leader string)
		node  string
		check string
		// says and advises are parts of the problem and of the advice.
		says, advises string
	}{
		{"nothing", func([]examinedNode) string { return "node1" }, "", "", "", ""},
		{"no leader", func(nodes []examinedNode) string {
			for i := range nodes {
				nodes[i].NotReady = "the cluster has no leader"
			}
			return ""
		}, "", "leader", "nothing can be written", "lost-quorum"},
		{"node that is down", func(nodes []examinedNode) string {
			nodes[1].Error, nodes[1].Healthy, nodes[1].ClockAhead = "connection refused", false, 0
			nodes[0].Silent, nodes[2].Silent = []string{"node2"}, []string{"node2"}
			return "node1"
		}, "node2", "answer", "connection refused", "replace-a-node"},
		{"node that was removed", func(nodes []examinedNode) string {
			nodes[1].Error, nodes[1].Healthy, nodes[1].Suffrage = "connection refused", false, "none"
			return "node1"
		}, "", "", "", ""},
		{"node that this machine does not reach", func(nodes []examinedNode) string {
			nodes[1].Error = "no route"
			return "node1"
		}, "node2", "answer", "the other nodes can reach it", "node2:7400"},
		{"node that catches up", func(nodes []examinedNode) string {
			nodes[2].NotReady = "the state is 5m0s old: the node is catching up"
			return "node1"
		}, "node3", "state", "5m0s old", "wait"},
		{"way that is closed in one direction", func(nodes []examinedNode) string {
			nodes[0].Silent = []string{"node3"}
			return "node1"
		}, "node1", "reach", "node3", "node3:7400"},
		{"clock ahead", func(nodes []examinedNode) string {
			nodes[2].ClockAhead += 2 * time.Hour
			return "node1"
		}, "node3", "clock", "2h0m0s ahead of the others", "NTP"},
		{"clock behind", func(nodes []examinedNode) string {
			nodes[0].ClockAhead -= 90 * time.Second
			return "node1"
		}, "node1", "clock", "1m30s behind the others", "NTP"},
		{"HTTPS certificate that expires soon", func(nodes []examinedNode) string {
			nodes[1].HTTPSCertificateExpires = now.Add(24 * time.Hour)
			return "node1"
		}, "node2", "certificate", "2026-12-20", "https.certificate"},
		{"certificate that ends soon", func(nodes []examinedNode) string {
			nodes[1].CertificateExpires = now.Add(24 * time.Hour)
			return "node1"
		}, "node2", "certificate", "2026-12-20", "cluster renew"},
		{"disk that fills up", func(nodes []examinedNode) string {
			nodes[1].DiskFree = 2 << 30
			return "node1"
		}, "node2", "disk", "2048 MiB are free", "disk-full"},
		{"disk without room for a second state", func(nodes []examinedNode) string {
			nodes[1].DiskFree, nodes[1].StateBytes = 30<<30, 40<<30
			return "node1"
		}, "node2", "disk", "second copy of the state (40960 MiB)", "larger disk"},
		{"slow disk", func(nodes []examinedNode) string {
			nodes[1].LogWrite = 400 * time.Millisecond
			return "node1"
		}, "node2", "disk", "400ms", "faster or dedicated disk"},
		{"wrong sealing key", func(nodes []examinedNode) string {
			nodes[1].Keys = "this node cannot decrypt the cluster's secrets"
			return "node1"
		}, "node2", "keys", "cannot decrypt", "sealing key"},
		{"two releases", func(nodes []examinedNode) string {
			nodes[1].Version = "v2"
			return "node1"
		}, "", "version", "node1, node3: v1; node2: v2", "finish the upgrade"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			nodes := healthyNodes(now)
			found := diagnose(tt.harm(nodes), nodes, now)
			if tt.check == "" {
				if len(found) != 0 {
					t.Errorf("found %+v, want nothing", found)
				}
				return
			}
			if len(found) != 1 {
				t.Fatalf("found %+v, want one thing", found)
			}
			f := found[0]
			if f.Node != tt.node || f.Check != tt.check || !strings.Contains(f.Problem, tt.says) || !strings.Contains(f.Advice, tt.advises) {
				t.Errorf("found %+v, want %s of %q that says %q and advises %q", f, tt.check, tt.node, tt.says, tt.advises)
			}
		})
	}
}

func TestDoctorWarnsOfASlowDiskThatIsNoFinding(t *testing.T) {
	warnings := diagnoseSlowDisks([]examinedNode{
		{LogWrite: time.Millisecond},
		{LogWrite: 30 * time.Millisecond, SlowDisk: "the disk of /a is slow"},
		{LogWrite: time.Second, SlowDisk: "the disk of /b is slow"},
	})
	if len(warnings) != 1 || warnings[0].Problem != "the disk of /a is slow" {
		t.Errorf("got %+v, want one warning of /a", warnings)
	}
}

// TestDoctorOnACluster: a healthy cluster gives nothing to do; when a node is away the
// others are asked all the same. The file of debug has every node that answers.
func TestDoctorOnACluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		c := cluster.Dial()
		if _, err := c.Ledger.CreateAsset(t.Context(), &pb.CreateAssetRequest{Code: "USD"}); err != nil {
			t.Fatal(err)
		}
		found, err := examine(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range found.Findings {
			if f.Check != "disk" { // that of this machine may be full
				t.Errorf("a healthy cluster: %+v", f)
			}
		}

		cluster.StopNode("node3")
		<-time.After(5 * time.Second)
		found, err = examine(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		answers := func(f finding) bool { return f.Check == "answer" && f.Node == "node3" }
		if !slices.ContainsFunc(found.Findings, answers) {
			t.Errorf("a node is down: %+v, want that it does not answer", found.Findings)
		}

		file := filepath.Join(t.TempDir(), "debug.tar.gz")
		saved, err := saveDebug(t.Context(), c, file, 0)
		if err != nil {
			t.Fatal(err)
		}
		if len(saved.Nodes) != 3 || saved.Nodes[0].Error != "" || saved.Nodes[1].Error != "" || saved.Nodes[2].Error == "" {
			t.Errorf("collected %+v, want node1 and node2 whole, and why there is nothing of node3", saved.Nodes)
		}
		files := filesOf(t, file)
		for name, want := range map[string]string{
			"test/doctor.json": "node3", "test/node1/log.txt": "node started", "test/node2/metrics.txt": "acquired_state_age_seconds",
			"test/node1/configuration.json": `"cluster": "test"`, "test/node1/raft.json": "applied_index",
			"test/node1/goroutines.txt": "goroutine profile", "test/node2/heap.pprof": "",
		} {
			if content, ok := files[name]; !ok || !strings.Contains(content, want) {
				t.Errorf("%s: %d bytes, want it to have %q", name, len(content), want)
			}
		}
	})
}

func TestDoctorWaitsForANodeThatHasJustReturned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		cluster.StopNode("node3")
		<-time.After(20 * time.Second)
		cluster.StartNode("node3")
		found, err := examineSettled(t.Context(), cluster.Dial())
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range found.Findings {
			if f.Check != "disk" { // that of this machine may be full
				t.Errorf("found %+v, want nothing", f)
			}
		}
	})
}

func TestDoctorNamesTheMissingPermission(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		cluster.Principal("/workload/nagios", "/role/monitoring")
		cluster.Clause("/", "View", "/role/monitoring")
		cluster.Clause("/", "Read", "/role/monitoring")
		found, err := examine(t.Context(), cluster.As("/workload/nagios"))
		if err != nil {
			t.Fatal(err)
		}
		if len(found.Findings) != 1 || !strings.Contains(found.Findings[0].Problem, "requires Admin on /") {
			t.Errorf("found %+v, want only that the permission is missing", found.Findings)
		}
	})
}

// filesOf reads a .tar.gz.
func filesOf(t *testing.T, name string) map[string]string {
	t.Helper()
	file, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	unpacked, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string]string)
	for archive := tar.NewReader(unpacked); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		files[header.Name] = string(content)
	}
}
