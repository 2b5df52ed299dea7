package installed

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// A network is a namespace with a bridge to some machines, and no other interface. It plays the control machine.
type network struct {
	name string
	// dir has the SSH key that the machines accept.
	dir      string
	machines []*machine
}

func addressOf(machine int) string { return fmt.Sprintf("10.96.0.%d", machine+1) }

func newNetwork(t *testing.T, debian string, machines int) *network {
	n := &network{name: fmt.Sprint("acquired-installed-", os.Getpid()), dir: t.TempDir()}
	onHost(t, "ip", "netns", "add", n.name)
	t.Cleanup(func() {
		if output, err := exec.Command("ip", "netns", "delete", n.name).CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, output)
		}
	})
	ip := func(args ...string) { onHost(t, "ip", append([]string{"-netns", n.name}, args...)...) }
	ip("link", "set", "lo", "up")
	ip("link", "add", "bridge0", "up", "type", "bridge")
	ip("address", "add", "10.96.0.254/24", "dev", "bridge0")
	onHost(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(n.dir, "key"))

	for i := range machines {
		m := newMachine(t, debian)
		m.copyIn(t, filepath.Join(n.dir, "key.pub"), "key.pub")
		m.boot(t)
		port := fmt.Sprint("port", i)
		ip("link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", m.initPID)
		ip("link", "set", port, "master", "bridge0", "up")
		m.must(t, "ip address add "+addressOf(i)+"/24 dev eth0; ip link set eth0 up; install -D -m 600 key.pub .ssh/authorized_keys")
		n.machines = append(n.machines, m)
	}
	return n
}

// run runs a shell script in n.dir, which is also its home directory.
func (n *network) run(t *testing.T, script string) (string, error) {
	cmd := exec.CommandContext(t.Context(), "ip", "netns", "exec", n.name, "sh", "-ec", script)
	cmd.Dir = n.dir
	cmd.Env = []string{
		"PATH=" + n.dir + "/current/usr/bin:/usr/sbin:/usr/bin", "HOME=" + n.dir, "LC_ALL=C.UTF-8",
		"ACQUIRED_CONTEXT=" + n.dir + "/centre/operator.context",
	}
	output, err := cmd.CombinedOutput()
	return string(output), err
}

func (n *network) must(t *testing.T, script string) string {
	t.Helper()
	output, err := n.run(t, script)
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, output)
	}
	return output
}
