package main

import (
	"bufio"
	"flag"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"acquired/cmd/acquired/clitest"
	"acquired/jepsen/estate"
	"acquired/jepsen/programtest"
)

const browserPrograms = "testdata/browser"

var screens = flag.String("screens", "", "the folder into which TestScreens draws")

// TestBrowser: in a real browser, a person reads a statement, approves a request and a login that
// was started elsewhere, and logs in. The browser has no complaint about the content policy.
func TestBrowser(t *testing.T) {
	t.Parallel()
	for _, script := range []string{"script", "no-script"} {
		t.Run(script, func(t *testing.T) { browse(t, "visit.js", script) })
	}
}

// TestBrowserOpensLinks: a picture behind a public link is shown, and no uploaded script runs.
func TestBrowserOpensLinks(t *testing.T) {
	t.Parallel()
	browse(t, "link.js", "")
}

// TestEverydayTasks: a manager, a member, an administrator and a director each do their tasks in a
// real browser, and axe-core finds no serious violation on the pages.
func TestEverydayTasks(t *testing.T) {
	t.Parallel()
	estate.Need(t, "chromium", "slapd", "ssh-keygen")
	store, directory := estate.StartStore(t, "minio"), estate.New(t).Start("slapd.sh", "5")
	browse(t, "tasks.js", *screens, append(store.Env, directory.Env...)...)
}

// TestOfficeNeedsNoTerminal: in a real browser, an empty cluster gets its first allocation, and the office
// does its weekly tasks.
func TestOfficeNeedsNoTerminal(t *testing.T) {
	t.Parallel()
	browse(t, "office.js", *screens)
}

func TestJobsCanBeSeen(t *testing.T) {
	t.Parallel()
	onBothScreens(t, func(t *testing.T, screen string) { browse(t, "jobs.js", *screens, screen) })
}

// TestScreens draws all pages.
func TestScreens(t *testing.T) {
	if *screens == "" {
		t.Skip("make screens runs this")
	}
	browse(t, "draw.js", *screens)
	browseWith(t, []string{"--sample"}, "sample.js", *screens)
}

// onBothScreens runs a test on a desktop and on a phone. screen is the variable that tells a program which.
func onBothScreens(t *testing.T, test func(t *testing.T, screen string)) {
	t.Helper()
	for _, screen := range []string{"desktop", "phone"} {
		t.Run(screen, func(t *testing.T) { test(t, "SCREEN="+screen) })
	}
}

// browse runs a program of testdata/browser on the example of a new node.
func browse(t *testing.T, program, argument string, env ...string) {
	t.Helper()
	browseWith(t, nil, program, argument, env...)
}

// browseWith is browse with more flags for the agent.
func browseWith(t *testing.T, agentFlags []string, program, argument string, env ...string) {
	t.Helper()
	needProgram(t)
	chromium := needBrowser(t)
	start, home := startExample(t, agentFlags...)
	node := exec.CommandContext(t.Context(), "node", filepath.Join(browserPrograms, program), start, argument)
	node.Env = append(os.Environ(), "ACQUIRED_HOME="+home, "ACQUIRED_CONTEXT=dev", "CHROMIUM="+chromium)
	node.Env = append(node.Env, env...)
	if output, err := node.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, output)
	}
}

// browseScript is the script command "browse PROGRAM": it runs a program of testdata/browser on the
// script's cluster, with the script's environment.
func browseScript(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: browse program")
	}
	t := ts.Value(scriptTest{}).(testing.TB)
	program, err := filepath.Abs(filepath.Join(browserPrograms, args[0]))
	ts.Check(err)
	ts.Check(ts.Exec("env", "CHROMIUM="+needBrowser(t), "HOME="+t.TempDir(), "TMPDIR="+os.TempDir(), "node", program, *screens))
}

// needBrowser returns the path of Chromium, or skips the test.
func needBrowser(t testing.TB) string {
	t.Helper()
	chromium := programtest.Need(t, "chromium")
	if _, err := os.Stat(filepath.Join(browserPrograms, "node_modules")); err != nil {
		programtest.Missing(t, "playwright-core (make playwright)")
	}
	return chromium
}

var startAddress = regexp.MustCompile(`http://localhost:\d+/start/\w+`)

// startExample runs a node until the test ends, and gives the address that it prints.
func startExample(t *testing.T, flags ...string) (address, home string) {
	t.Helper()
	home = t.TempDir()
	agent := exec.Command("acquired", "agent", "--dev", "--base-port", strconv.Itoa(clitest.FreePorts(t, 1)))
	agent.Args = append(agent.Args, flags...)
	agent.Env = append(os.Environ(), "ACQUIRED_HOME="+home, "ACQUIRED_CONTEXT=")
	welcome := run(t, agent)
	for lines := bufio.NewScanner(welcome); lines.Scan(); {
		if address = startAddress.FindString(lines.Text()); address != "" {
			return address, home
		}
	}
	t.Fatal("the agent prints no address")
	return "", ""
}

// run runs a program until the test ends, and gives what it prints.
func run(t *testing.T, program *exec.Cmd) io.Reader {
	t.Helper()
	output, err := program.StdoutPipe()
	if err == nil {
		err = program.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = program.Process.Signal(syscall.SIGTERM) // who runs in the background may ignore interrupts
		_ = program.Wait()
	})
	return output
}
