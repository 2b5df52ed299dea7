package installed

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"acquired/jepsen/internal/testutil"
)

var debianDir = flag.String("debian", "", "keep the result of debootstrap in this `directory`, and use it again for the same test")

const (
	debianSuite    = "bookworm"
	slurmPackages  = "systemd,systemd-sysv,dbus,iproute2,procps,openssh-client,munge,mariadb-server,slurmctld,slurmdbd,slurmd,slurm-client"
	serverPackages = "systemd,systemd-sysv,dbus,iproute2,procps,openssh-server,python3,python3-apt,xz-utils"
	// patience bounds every command and every wait.
	patience = 3 * time.Minute
)

// A machine is a Debian with systemd, and without a way to the host's network.
type machine struct {
	root   string
	nspawn *exec.Cmd
	// initPID is systemd's process id, as the host sees it.
	initPID       string
	controlGroups []string
}

// debianWith returns a directory with a Debian, for newMachine to copy.
func debianWith(t *testing.T, packages string) string {
	t.Helper()
	dir := cmp.Or(*debianDir, filepath.Join(t.TempDir(), "debian"))
	if _, err := os.Stat(dir); err != nil {
		debootstrap(t, dir+".partial", packages)
		onHost(t, "mv", dir+".partial", dir)
	}
	return dir
}

func newMachine(t *testing.T, debian string) *machine {
	t.Helper()
	parent := t.TempDir()
	// systemd-nspawn names the machine after its directory.
	m := &machine{root: filepath.Join(parent, fmt.Sprintf("acquired-%d-%s", os.Getpid(), filepath.Base(parent)))}
	onHost(t, "cp", "-a", debian, m.root)
	t.Cleanup(func() {
		if t.Failed() && m.initPID != "" {
			journal, _ := m.run("journalctl --no-pager -n 120 -u 'acquired*' -u 'slurm*'")
			t.Logf("the end of the journal:\n%s", journal)
		}
		m.shutDown(t)
	})
	return m
}

// debootstrap installs Debian from the mirror that this host uses.
func debootstrap(t *testing.T, dir, packages string) {
	t.Helper()
	mirrors := strings.Fields(onHost(t, "apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"))
	if len(mirrors) == 0 {
		t.Fatal("apt knows no mirror of Debian: run apt-get update")
	}
	onHost(t, "debootstrap", "--variant=minbase", "--include="+packages, debianSuite, dir, mirrors[0])
}

func onHost(t *testing.T, program string, args ...string) string {
	t.Helper()
	return testutil.Run(t, exec.CommandContext(t.Context(), program, args...))
}

// boot returns when systemd has started all units.
func (m *machine) boot(t *testing.T) {
	t.Helper()
	m.controlGroups = newControlGroups(t, filepath.Base(m.root))
	const inGroups = `for group in $0; do echo $$ >"$group/cgroup.procs"; done; exec "$@"`
	m.nspawn = exec.Command("sh", "-ec", inGroups, strings.Join(m.controlGroups, " "),
		"systemd-nspawn", "--directory", m.root, "--boot", "--private-network",
		"--register=no", "--keep-unit", "--resolv-conf=off", "--timezone=off", "--link-journal=no", "--console=pipe", "--quiet")
	m.nspawn.Stderr = os.Stderr
	if err := m.nspawn.Start(); err != nil {
		t.Fatal(err)
	}
	await(t, "systemd to start", func() (string, error) {
		pid, err := exec.Command("pgrep", "--parent", fmt.Sprint(m.nspawn.Process.Pid), "--exact", "systemd").Output()
		m.initPID = strings.TrimSpace(string(pid))
		return m.initPID, err
	})
	m.await(t, "systemctl is-system-running | grep -E 'running|degraded'")
}

func (m *machine) shutDown(t *testing.T) {
	if m.nspawn == nil || m.nspawn.Process == nil {
		return
	}
	// systemd-nspawn turns the signal into an orderly shutdown.
	process := m.nspawn.Process
	_ = process.Signal(syscall.SIGTERM)
	late := time.AfterFunc(patience, func() { _ = process.Kill() })
	defer late.Stop()
	if err := m.nspawn.Wait(); err != nil {
		t.Errorf("systemd-nspawn: %v", err)
	}
	removeControlGroups(t, m.controlGroups)
	m.nspawn, m.initPID = nil, ""
}

// run runs a shell script as root, in /root, with the operator's context.
func (m *machine) run(script string) (string, error) {
	if m.initPID == "" { // nsenter must never run it on the host
		return "", errors.New("the machine is not running")
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "--target", m.initPID, "--all", "sh", "-ec", "cd /root\n"+script)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin", "HOME=/root", "ACQUIRED_CONTEXT=/root/centre/operator.context"}
	cmd.WaitDelay = time.Second
	output, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(output)), err
}

func (m *machine) must(t *testing.T, script string) string {
	t.Helper()
	output, err := m.run(script)
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, output)
	}
	return output
}

// await repeats a script until it succeeds.
func (m *machine) await(t *testing.T, script string) {
	t.Helper()
	await(t, script, func() (string, error) { return m.run(script) })
}

func await(t *testing.T, what string, try func() (string, error)) {
	t.Helper()
	poll := testutil.Poller{Timeout: patience, Interval: 250 * time.Millisecond}
	poll.Await(t, func() error {
		if output, err := try(); err != nil {
			return fmt.Errorf("waiting for %s: %w\n%s", what, err, output)
		}
		return nil
	})
}

// copyIn copies a file of the host to /root.
func (m *machine) copyIn(t *testing.T, file, name string) {
	t.Helper()
	onHost(t, "cp", file, filepath.Join(m.root, "root", name))
}

// property returns what systemd knows of a unit, such as its MainPID.
func (m *machine) property(t *testing.T, unit, name string) string {
	t.Helper()
	return m.must(t, "systemctl show --value --property "+name+" "+unit)
}
