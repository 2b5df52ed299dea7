package released

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"acquired/jepsen/cluster"
)

// A terminal runs commands as an operator of the cluster, in its folder.
type terminal struct {
	// withoutDirectory is set for a new cluster, which never syncs with the recording's LDAP directory.
	withoutDirectory bool

	cluster *cluster.Cluster
	// program is the path of the program, which is named acquired.
	program string
	// restored is set once a snapshot was restored.
	restored bool
	// env is added to the environment of commands.
	env []string
}

func (x terminal) run(t *testing.T, command string) (answer string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a command may start a worker
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.Dir = x.cluster.Dir
	cmd.Env = append(os.Environ(),
		"PATH="+filepath.Dir(x.program)+string(os.PathListSeparator)+os.Getenv("PATH"),
		"ACQUIRED_CONTEXT=./operator.context", "ACQUIRED_HOME="+filepath.Join(x.cluster.Dir, "home"), "SSH_AUTH_SOCK=",
		"ACQUIRED_URL="+x.url(), "CLUSTER="+x.cluster.Config().Cluster, "PYTHONDONTWRITEBYTECODE=1", "PYTHON_CLIENT="+pythonClient)
	cmd.Env = append(cmd.Env, x.env...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if err == nil {
		return stdout.String()
	}
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		t.Fatalf("%s: %v", command, err)
	}
	return fmt.Sprintf("%sstatus %d\n%s", stdout.String(), exit.ExitCode(), stderr.String())
}

// pythonClient is the directory of today's Python client.
var pythonClient, _ = filepath.Abs("../../client/python")

// url returns where the first node serves REST calls, or "" for a release that has none.
func (x terminal) url() (url string) {
	x.node().Configure(func(config map[string]any) {
		if https, ok := config["https"].(map[string]any); ok {
			url = fmt.Sprint("https://", https["listen"])
		}
	})
	return url
}

// must runs a command that must succeed.
func (x terminal) must(t *testing.T, command string) {
	t.Helper()
	if got := x.run(t, command+" >/dev/null"); got != "" {
		t.Fatalf("%s: %s", command, got)
	}
}

// verify checks the books, and that all nodes have the same state.
func (x terminal) verify(t *testing.T) {
	t.Helper()
	for _, command := range []string{"ledger verify", "claim verify", "usage verify", "cluster hash"} {
		x.must(t, "acquired "+command)
	}
}

// wantOutput checks that a command prints a text.
func (x terminal) wantOutput(t *testing.T, command, want string) {
	t.Helper()
	if got := x.run(t, command); !strings.Contains(got, want) {
		t.Errorf("%s: got %.1000s, want %q in it", command, got, want)
	}
}

// decode runs a command that prints JSON.
func (x terminal) decode(t *testing.T, command string, into any) {
	t.Helper()
	answer := x.run(t, command)
	if err := json.Unmarshal([]byte(answer), into); err != nil {
		t.Fatalf("%s: %v: %.2000s", command, err, answer)
	}
}

// save writes the output of a command that must succeed to a file in the cluster's directory.
func (x terminal) save(t *testing.T, file, command string) {
	t.Helper()
	x.must(t, "{ "+command+" >"+file+"; }")
}

// path returns the path of a file in the cluster's directory.
func (x terminal) path(file string) string {
	return filepath.Join(x.cluster.Dir, file)
}

// format returns the format of the cluster.
func (x terminal) format(t *testing.T) uint32 {
	t.Helper()
	var status struct{ Format uint32 }
	x.decode(t, "acquired cluster status -o json", &status)
	return status.Format
}

// node returns the first node, which is the only one of a recorded cluster.
func (x terminal) node() *cluster.Node {
	return x.cluster.Node("node1")
}

// with returns a terminal on the same cluster that runs another program.
func (x terminal) with(program string) terminal {
	x.program = program
	return x
}

// start runs a node with the terminal's program, and waits until it is ready.
func (x terminal) start(n *cluster.Node) {
	n.Configure(shareFiles)
	n.Program = x.program
	n.Start()
	n.WaitReady(time.Minute)
}

// restart runs the first node with the terminal's program.
func (x terminal) restart() {
	x.node().Stop()
	x.start(x.node())
}

// shareFiles makes all nodes of a cluster keep their folder stores in the same directory.
func shareFiles(config map[string]any) {
	config["files"] = map[string]any{"folder": "../stores"}
}

// startCluster starts one empty node of a program.
func startCluster(t *testing.T, program string) terminal {
	t.Helper()
	c := cluster.Start(t, cluster.Options{Nodes: 1, Program: program, Configure: shareFiles})
	return terminal{cluster: c, program: program}
}

// startWithAccounts starts a node of a program, with the starter tree and two accounts.
func startWithAccounts(t *testing.T, program string) terminal {
	t.Helper()
	x := startCluster(t, program)
	x.openAccounts(t)
	return x
}

// openAccounts loads the starter tree, and opens /account/bank and /account/lab.
func (x terminal) openAccounts(t *testing.T) {
	t.Helper()
	x.must(t, "acquired acl load universe.yaml")
	x.must(t, "acquired ledger create-asset EUR --scale 2")
	x.must(t, "acquired ledger open-account /account/bank --asset EUR --overdraft unlimited")
	x.must(t, "acquired ledger open-account /account/lab --asset EUR")
}
