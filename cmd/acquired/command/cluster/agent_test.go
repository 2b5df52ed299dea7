package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFilesFolder(t *testing.T) {
	root := t.TempDir()
	c := AgentConfig{folder: filepath.Join(root, "n1"), Data: "data"}
	for _, step := range []struct{ create, setting, want string }{
		{create: "n1/data"},
		{create: "shared-files", want: filepath.Join(root, "shared-files")},
		{create: "n1/data/files"}, // the node must not lose sight of files that it has stored
		{setting: "../mounted", want: filepath.Join(root, "mounted")},
	} {
		if err := os.MkdirAll(filepath.Join(root, step.create), 0o700); err != nil {
			t.Fatal(err)
		}
		c.Files.Folder = step.setting
		if got := c.filesFolder(); got != step.want {
			t.Errorf("%+v: got %q", step, got)
		}
	}
}

func TestRemovedKeySaysToDeleteItsLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "agent.yaml")
	for _, value := range []string{"1ms", "0", ""} {
		if err := os.WriteFile(path, []byte("node: n1\ntimer_slack: "+value+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		const want = "line 2: timer_slack was removed in release 0.10: delete the line"
		_, err := readAgentConfig(path, nil)
		if err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("value %q: got %v, want %s", value, err, want)
		}
	}
}

func TestSharedFilesMoveWithTheClusterDirectory(t *testing.T) {
	f := testFolder{t, t.TempDir()}
	_, err := clusterPlan{nodes: 3, hosts: []string{"127.0.0.1"}, basePort: defaultBasePort}.write(f.dir)
	f.check(err)
	cluster, err := ReadClusterFolder(f.dir)
	f.check(err)
	_, err = cluster.addNode(filepath.Join(f.dir, "node4"), addressesOf("node4", "127.0.0.1", 8400), false, f.reports(threeNodes...))
	f.check(err)

	moved := testFolder{t, filepath.Join(t.TempDir(), "moved")}
	f.check(os.Rename(f.dir, moved.dir))
	for _, id := range []string{"node1", "node4"} {
		f.wantEqual("the folder of "+id, moved.config(id).filesFolder(), filepath.Join(moved.dir, sharedFilesFolder))
	}
}
