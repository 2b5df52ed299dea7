package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"acquired/cmd/acquired/clitest"
	"acquired/jepsen/programtest"
)

var update = flag.Bool("update", false, "rewrite the expected output in testdata")

// programDir is first in PATH, and holds the program once a test has called needProgram.
var programDir string

func TestMain(m *testing.M) {
	var err error
	if programDir, err = os.MkdirTemp("", "acquired-program-"); err != nil {
		panic(err)
	}
	if err := os.Setenv("PATH", programDir+string(os.PathListSeparator)+os.Getenv("PATH")); err != nil {
		panic(err)
	}
	status := m.Run()
	os.RemoveAll(programDir)
	os.Exit(status)
}

// buildProgram builds without the race detector, which makes each of the thousand commands four
// times slower. The packages of the program run their own tests with it.
var buildProgram = sync.OnceValue(func() error {
	return programtest.Build(filepath.Join(programDir, "acquired"))
})

// needProgram puts the program into PATH. With -short it skips the test instead.
func needProgram(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it builds and runs the program")
	}
	if err := buildProgram(); err != nil {
		t.Fatalf("build the program: %v", err)
	}
}

// TestScripts runs each file of testdata as a session at the command line.
func TestScripts(t *testing.T) {
	needProgram(t)
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		UpdateScripts:       *update,
		Setup: func(env *testscript.Env) error {
			env.Setenv("ACQUIRED_HOME", filepath.Join(env.WorkDir, "home"))
			env.Setenv("ACQUIRED_CONTEXT", "")
			env.Setenv("SSH_AUTH_SOCK", "")
			inheritClock(env)
			const nodes = 3 // the most that a script starts
			env.Setenv("BASE_PORT", strconv.Itoa(clitest.FreePorts(env.T().(testing.TB), nodes)))
			return nil
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){
			"status":     exitStatus,
			"typed":      typed,
			"perm":       permissions,
			"eventually": eventually,
			"oneday":     oneDay,
			"sshkeys":    sshKeys,
			"sshagent":   sshAgent,
		},
	})
}

// inheritClock passes on the variables with which jepsen/ondate moves the clock of programs such as date.
func inheritClock(env *testscript.Env) {
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if name == "LD_PRELOAD" || name == "NO_FAKE_STAT" || strings.HasPrefix(name, "FAKETIME") {
			env.Setenv(name, value)
		}
	}
}

// exitStatus is "status N COMMAND...": the command must end with status N.
func exitStatus(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: status N command [args...]")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	got := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		var exit *exec.ExitError
		if !errors.As(err, &exit) {
			ts.Fatalf("run %s: %v", args[1], err)
		}
		got = exit.ExitCode()
	}
	if got != want {
		ts.Fatalf("exit status: got %d, want %d", got, want)
	}
}

// permissions is "perm MODE FILE...": the files must have those permissions.
func permissions(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: perm mode file...")
	}
	for _, name := range args[1:] {
		info, err := os.Stat(ts.MkAbs(name))
		ts.Check(err)
		if got := fmt.Sprintf("%04o", info.Mode().Perm()); got != args[0] {
			ts.Fatalf("permissions of %s: got %s, want %s", name, got, args[0])
		}
	}
}

// eventually is "eventually COMMAND...": the command is run again until it
// succeeds. It is for what another process is about to do.
func eventually(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 {
		ts.Fatalf("usage: eventually command [args...]")
	}
	var err error
	await(ts, func() bool {
		err = ts.Exec(args[0], args[1:]...)
		return err == nil
	}, func() string { return fmt.Sprintf("%s: got %v, want it to succeed", args[0], err) })
}

// await polls until done, and fails with what why says when clitest.Patience ends. It backs off, because most
// checks start the program, and would otherwise take a core from the agents that they wait for.
func await(ts *testscript.TestScript, done func() bool, why func() string) {
	const firstPause, longestPause = 100 * time.Millisecond, time.Second
	limit := time.NewTimer(clitest.Patience)
	defer limit.Stop()
	for pause := firstPause; !done(); pause = min(2*pause, longestPause) {
		select {
		case <-time.After(pause):
		case <-limit.C:
			ts.Fatalf("%s", why())
		}
	}
}

// oneDay is "oneday": what follows is of one day of UTC. See clitest.WaitForRoom.
func oneDay(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) > 0 {
		ts.Fatalf("usage: oneday")
	}
	clitest.WaitForRoom()
}
