package installed

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"acquired/jepsen/cluster"
	"acquired/jepsen/internal/testutil"
	"acquired/jepsen/programtest"
)

// These tests of the Ansible role need no machines, so make check-slow-tests runs them.

const ansibleDir = "../../cmd/acquired/packaging/ansible"

func TestMain(m *testing.M) { os.Exit(cluster.Main(m)) }

// withEachAnsible runs a test with the path of each ansible-playbook that .ci/install installs.
func withEachAnsible(t *testing.T, test func(t *testing.T, ansible string)) {
	t.Run("debian", func(t *testing.T) { test(t, programtest.Need(t, "ansible-playbook")) })
	t.Run("newest", func(t *testing.T) { test(t, programtest.Need(t, "ansible-playbook-newest")) })
}

func wantNoDeprecation(t *testing.T, output string) {
	t.Helper()
	if strings.Contains(output, "DEPRECATION WARNING") {
		t.Errorf("the role uses something that a later Ansible will refuse:\n%s", output)
	}
}

// This also covers the tasks and branches that only TestAnsible runs.
func TestRoleConditionsAreBooleans(t *testing.T) {
	programtest.Need(t, "ansible-playbook") // Debian's brings Jinja and PyYAML
	onHost(t, "/usr/bin/python3", "testdata/conditions.py", ansibleDir)
}

// TestRoleWithoutSystemd runs the tasks that install nothing against one node on loopback.
func TestRoleWithoutSystemd(t *testing.T) {
	programtest.Need(t, "dpkg-deb")
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	withEachAnsible(t, func(t *testing.T, ansible string) {
		role := newLocalRole(t, ansible, c)
		// This is more than a pipe holds, so Ansible always fails to write it to a script that exits early.
		manySums := "0  gossip.key\n" + strings.Repeat("0  missing.key\n", 5000)

		t.Run("new machine", func(t *testing.T) {
			wantSuccess(t, role.command(t, map[string]any{"task_files": []string{"check"}, "acquired_key_sums": manySums}))
		})
		testutil.NoError(t, os.Symlink(filepath.Join(c.Dir, "node1"), role.nodeDir))
		t.Run("other key", func(t *testing.T) {
			cmd := role.command(t, map[string]any{"task_files": []string{"check"}, "acquired_key_sums": manySums})
			testutil.WantRefused(t, cmd, "node1/gossip.key differs")
		})
		t.Run("disk key that would be copied", func(t *testing.T) {
			key := filepath.Join(c.Dir, "node1", "sealing.key")
			cmd := role.command(t, map[string]any{"task_files": []string{"check"}, "acquired_disk_key": key})
			testutil.WantRefused(t, cmd, "copies to the node unencrypted")
		})
		t.Run("healthy cluster", func(t *testing.T) {
			wantSuccess(t, role.command(t, map[string]any{"task_files": []string{"check", "files", "wait", "format"}}))
		})
		t.Run("shared names", func(t *testing.T) {
			name := strings.ReplaceAll(t.Name(), "/", ".")
			variables := map[string]any{"task_files": []string{"check", "files"}, "acquired_names": []string{name, "192.0.2.1"}}
			wantSuccess(t, role.command(t, variables))
			renewed := nodeCertificate(t, c)
			testutil.NoError(t, renewed.VerifyHostname(name))
			wantSuccess(t, role.command(t, variables))
			if !nodeCertificate(t, c).Equal(renewed) {
				t.Error("a second run replaced the certificate")
			}
		})
	})
}

func nodeCertificate(t *testing.T, c *cluster.Cluster) *x509.Certificate {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(filepath.Join(c.Dir, "node1", "node.crt"), filepath.Join(c.Dir, "node1", "node.key"))
	testutil.NoError(t, err)
	return pair.Leaf
}

func wantSuccess(t *testing.T, play *exec.Cmd) {
	t.Helper()
	output, err := play.CombinedOutput()
	if err != nil {
		t.Fatalf("%v:\n%s", err, output)
	}
	wantNoDeprecation(t, string(output))
}

// A localRole runs task files of the role on this host, with a temporary directory in place of /var/lib/acquired.
type localRole struct {
	ansible string
	cluster *cluster.Cluster
	home    string
	nodeDir string
}

func newLocalRole(t *testing.T, ansible string, c *cluster.Cluster) *localRole {
	home := t.TempDir()
	testutil.NoError(t, os.CopyFS(home, os.DirFS("testdata/local")))
	testutil.NoError(t, os.CopyFS(filepath.Join(home, "roles"), os.DirFS(ansibleDir+"/roles")))
	onHost(t, "dpkg-deb", "--nocheck", "--build", filepath.Join(home, "package"), filepath.Join(home, "empty.deb"))
	return &localRole{ansible: ansible, cluster: c, home: home, nodeDir: filepath.Join(t.TempDir(), "node1")}
}

// command adds the variables that describe the cluster to the given ones.
func (r *localRole) command(t *testing.T, variables map[string]any) *exec.Cmd {
	variables["acquired_command"] = cluster.Binary(t)
	variables["acquired_cluster_dir"] = r.cluster.Dir
	variables["acquired_node_dir"] = r.nodeDir
	encoded, err := json.Marshal(variables)
	testutil.NoError(t, err)
	testutil.NoError(t, os.WriteFile(filepath.Join(r.home, "variables.json"), encoded, 0o600))

	cmd := exec.CommandContext(t.Context(), r.ansible, "-i", "127.0.0.1,", "-e", "@variables.json", "play.yaml")
	cmd.Dir = r.home
	cmd.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + r.home, "LC_ALL=C.UTF-8", "ANSIBLE_CONFIG=" + r.home + "/ansible.cfg"}
	return cmd
}
