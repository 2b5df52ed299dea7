package cluster

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// Clock is the clock of a node's machine, as far as the agent can tell: it is the right
// one, and what Set added.
type Clock struct {
	t    testing.TB
	file string
}

// StartWithClock starts the agent, which must not be running, with a clock of its own.
func (n *Node) StartWithClock() *Clock {
	n.t.Helper()
	program, err := buildWithClock()
	if err != nil {
		n.t.Fatal(err)
	}
	c := &Clock{n.t, filepath.Join(n.t.TempDir(), "clock")}
	c.Set(0)
	usual := n.Program
	n.Program = program
	n.Start("sh", "-c", `exec "$@" 9<"$0"`, c.file)
	n.Program = usual
	return c
}

// NewClock returns a clock, and a program for Options.Program that runs acquired on it.
func NewClock(t testing.TB) (c *Clock, program string) {
	t.Helper()
	binary, err := buildWithClock()
	if err != nil {
		t.Fatal(err)
	}
	c = &Clock{t, filepath.Join(t.TempDir(), "clock")}
	c.Set(0)
	program = filepath.Join(filepath.Dir(c.file), "acquired")
	if err := os.WriteFile(program, fmt.Appendf(nil, "#!/bin/sh\nexec '%s' \"$@\" 9<'%s'\n", binary, c.file), 0o700); err != nil {
		t.Fatal(err)
	}
	return c, program
}

// Set makes the clock jump: it is so far ahead of the right time from now on. Other
// clocks, by which a process measures how long something takes, go on as before.
func (c *Clock) Set(ahead time.Duration) {
	c.t.Helper()
	seconds := binary.NativeEndian.AppendUint64(nil, uint64(ahead/time.Second))
	file, err := os.OpenFile(c.file, os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = file.WriteAt(seconds, 0)
	}
	if err == nil {
		err = file.Close()
	}
	if err != nil {
		c.t.Fatalf("set the clock: %v", err)
	}
}

// addsAhead follows the line with which time.Now reads the clock of the system. File 9 is
// what Set writes. The scheduler calls time.Now, too, and there nothing may wait or allocate.
const addsAhead = `; var ahead [1]int64; syscall.RawSyscall6(syscall.SYS_PREAD64, 9,` +
	` uintptr(unsafe.Pointer(&ahead)), 8, 0, 0, 0); sec += ahead[0]`

var (
	readsClock = regexp.MustCompile(`(?m)^func Now\(\) Time \{\n\tsec, nsec, mono := .*$`)
	imports    = regexp.MustCompile(`(?m)^import \($`)
)

// buildWithClock links the program with another package time. No line of it moves and
// nothing is declared, so that what was compiled with the usual one fits: the linker would
// refuse it. Nothing in the installation of Go changes.
var buildWithClock = sync.OnceValues(func() (binary string, err error) {
	if _, err := build(); err != nil { // it makes the folder
		return "", err
	}
	library, err := printed("go", "list", "-f", "{{.Dir}}", "time")
	if err != nil {
		return "", err
	}
	original := filepath.Join(strings.TrimSpace(library), "time.go")
	source, err := os.ReadFile(original)
	if err != nil {
		return "", err
	}
	if !readsClock.Match(source) || !imports.Match(source) {
		return "", fmt.Errorf("%s does not read the clock as it did: change readsClock", original)
	}
	source = readsClock.ReplaceAll(source, []byte("${0}"+addsAhead))
	source = imports.ReplaceAll(source, []byte(`import ( "syscall"; "unsafe";`))
	in := func(name string) string { return filepath.Join(builtIn, name) }
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{original: in("time.go")}})
	if err != nil {
		return "", err
	}
	if err := errors.Join(os.WriteFile(in("time.go"), source, 0o600), os.WriteFile(in("overlay.json"), overlay, 0o600)); err != nil {
		return "", err
	}
	const packagefile = "{{if .Export}}packagefile {{.ImportPath}}={{.Export}}{{end}}"
	usual, err := printed("go", "list", "-export", "-deps", "-f", packagefile, "acquired/cmd/acquired")
	if err != nil {
		return "", err
	}
	withClock, err := printed("go", "list", "-export", "-overlay", in("overlay.json"), "-f", packagefile, "time")
	if err != nil {
		return "", err
	}
	packages := regexp.MustCompile(`(?m)^packagefile time=.*\n`).ReplaceAllLiteralString(usual, withClock)
	if err := os.WriteFile(in("packages"), []byte(packages), 0o600); err != nil {
		return "", err
	}
	_, program, _ := strings.Cut(packages, "packagefile acquired/cmd/acquired=")
	binary = in("acquired-with-clock")
	_, err = printed("go", "tool", "link", "-w", "-importcfg", in("packages"), "-o", binary, strings.TrimSpace(program))
	return binary, err
})

// printed gives what a command prints.
func printed(name string, args ...string) (string, error) {
	var complaints strings.Builder
	command := exec.Command(name, args...)
	command.Stderr = &complaints
	output, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", command, err, &complaints)
	}
	return string(output), nil
}
