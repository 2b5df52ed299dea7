package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"acquired/cmd/acquired/clitest"
)

// The operator's pages show commands for machines that have the package. Their scripts run the same commands
// with the script commands "ssh" and "scp", which use no network. The machine NAME is the directory
// machines/NAME, with its own /root and /var/lib/acquired, and its systemctl starts and stops real agents.

const stateDirectory = "/var/lib/acquired"

// machines has the agents that a script has started with systemctl, by the path of their agent.yaml.
type machines struct {
	units map[string]*runningAgent
}

// runningAgent is a running agent, and what it has logged.
type runningAgent struct {
	*exec.Cmd
	journal strings.Builder
}

// scriptMachines is the key of a script's machines.
type scriptMachines struct{}

// addMachines prepares a script for ssh and scp. Agents that still run when it ends are killed.
func addMachines(env *testscript.Env) {
	m := &machines{units: make(map[string]*runningAgent)}
	env.Values[scriptMachines{}] = m
	env.Defer(func() {
		for config, agent := range m.units {
			_ = agent.Process.Kill()
			_ = agent.Wait() // it reports the signal
			env.T().Log(config + ":\n" + agent.journal.String())
		}
	})
}

// machineRoot returns the directory of the machine "root@NAME", which it creates on first use.
func machineRoot(ts *testscript.TestScript, login string) string {
	name, ok := strings.CutPrefix(login, "root@")
	if !ok {
		ts.Fatalf("got the login %q, want root@MACHINE", login)
	}
	root := filepath.Join(ts.Getenv("WORK"), "machines", name)
	ts.Check(os.MkdirAll(filepath.Join(root, "root"), 0o700))
	ts.Check(os.MkdirAll(filepath.Join(root, stateDirectory), 0o700))
	return root
}

// machinePath translates a path on a machine. A relative one is in root's home directory.
func machinePath(root, path string) string {
	if filepath.IsAbs(path) {
		return root + path
	}
	return root + "/root/" + path
}

// copyBetweenMachines is "scp [FLAGS] SOURCE... TARGET", where a file on a machine is "root@NAME:PATH".
func copyBetweenMachines(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: scp [flags] source... target")
	}
	for i, arg := range args {
		if login, path, isRemote := strings.Cut(arg, ":"); isRemote {
			args[i] = machinePath(machineRoot(ts, login), path)
		}
	}
	ts.Check(ts.Exec("cp", args...))
}

// runOnMachine is "ssh root@NAME COMMAND... [<FILE]". The command runs in root's home directory, without a context.
func runOnMachine(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: ssh root@machine command...")
	}
	root, command := machineRoot(ts, args[0]), args[1:]
	if command[0] == "systemctl" {
		ts.Value(scriptMachines{}).(*machines).systemctl(ts, root, command[1:])
		return
	}
	input, isRedirected := strings.CutPrefix(command[len(command)-1], "<")
	if isRedirected {
		command = command[:len(command)-1]
	} else {
		input = os.DevNull
	}
	const script = `cat "$1" | (cd "$0" && shift && ACQUIRED_CONTEXT= exec "$@")`
	shell := []string{"-c", script, machinePath(root, "."), input}
	for _, word := range command {
		if strings.HasPrefix(word, stateDirectory) {
			word = machinePath(root, word)
		}
		shell = append(shell, word)
	}
	ts.Check(ts.Exec("sh", shell...))
}

// systemctl acts on a unit acquired@NODE. Besides systemd's verbs it has "wait", for an agent that exits by itself.
func (m *machines) systemctl(ts *testscript.TestScript, root string, args []string) {
	verb, node, ok := strings.Cut(strings.Join(args, " "), " acquired@")
	if !ok {
		ts.Fatalf("usage: systemctl verb acquired@node")
	}
	config := machinePath(root, stateDirectory+"/"+node+"/agent.yaml")
	if _, err := os.Stat(config); err != nil {
		ts.Fatalf("%s is not installed on this machine: %v", node, err)
	}
	switch verb {
	case "start", "enable --now":
		m.start(ts, config)
	case "stop", "disable --now":
		m.end(ts, config, syscall.SIGTERM)
	case "restart":
		m.end(ts, config, syscall.SIGTERM)
		m.start(ts, config)
	case "kill --signal=KILL":
		m.end(ts, config, syscall.SIGKILL)
	case "wait":
		m.end(ts, config, 0)
	default:
		ts.Fatalf("the test's systemctl has no verb %q", verb)
	}
}

// start runs the ExecStart of acquired@.service, with the script's variables in place of /etc/default/acquired.
func (m *machines) start(ts *testscript.TestScript, config string) {
	if m.units[config] != nil {
		ts.Fatalf("the agent of %s is already running", config)
	}
	ts.Check(ts.Exec("sh", "-c", "env | grep -E '^(ACQUIRED_|FAKETIME|LD_PRELOAD=|NO_FAKE_STAT=|PATH=|TMPDIR=)'"))
	agent := &runningAgent{Cmd: exec.Command("acquired", "agent", "--config", config)}
	agent.Env = strings.Split(strings.TrimSpace(ts.ReadFile("stdout")), "\n")
	agent.Stderr = &agent.journal
	ts.Check(agent.Start())
	m.units[config] = agent
}

// end sends an agent the signal, of which 0 has no effect, and waits until it exits. Its log becomes the
// command's standard error. As with systemd, it is no error to stop a unit that is not running.
func (m *machines) end(ts *testscript.TestScript, config string, signal syscall.Signal) {
	agent := m.units[config]
	if agent == nil && signal == syscall.SIGTERM {
		return
	}
	if agent == nil {
		ts.Fatalf("the agent of %s is not running", config)
	}
	delete(m.units, config)
	ts.Check(agent.Process.Signal(signal))
	limit := time.AfterFunc(clitest.Patience, func() { _ = agent.Process.Kill() })
	defer limit.Stop()
	err := agent.Wait()
	fmt.Fprint(ts.Stderr(), agent.journal.String())
	if err != nil && signal != syscall.SIGKILL {
		ts.Fatalf("the agent of %s: %v", config, err)
	}
}

// TestRunbooksShowRealPaths keeps the example cluster out of the pages that operators follow on real machines.
func TestRunbooksShowRealPaths(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob(filepath.Join(repository, "docs/runbooks/*.md"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("runbooks: got %v, %v", pages, err)
	}
	for _, name := range []string{"backups.md", "certificates.md", "monitoring.md", "upgrade.md"} {
		pages = append(pages, filepath.Join(repository, "docs/operate", name))
	}
	example := regexp.MustCompile(`.*\bdemo\b.*`)
	for _, page := range pages {
		for _, line := range example.FindAllString(clitest.ReadFile(t, page), -1) {
			t.Errorf("%s shows the example cluster, want centre or %s: %s", page, stateDirectory, line)
		}
	}
}

// TestScriptsLeaveThisMachineAlone fails if a script would pass a page's command to the real systemctl, ssh or scp,
// or use the real state directory.
func TestScriptsLeaveThisMachineAlone(t *testing.T) {
	t.Parallel()
	scripts, err := filepath.Glob(filepath.Join(documentScripts, "*.txtar"))
	if err != nil || len(scripts) == 0 {
		t.Fatalf("scripts: got %v, %v", scripts, err)
	}
	translated := regexp.MustCompile(`^(#|ssh root@|scp )`)
	realMachine := regexp.MustCompile(`\bsystemctl\b|\broot@|[ =']` + stateDirectory)
	for _, script := range scripts {
		for line := range strings.Lines(clitest.ReadFile(t, script)) {
			if realMachine.MatchString(line) && !translated.MatchString(line) {
				t.Errorf("%s: use the script command ssh or scp for %s", script, line)
			}
		}
	}
}
