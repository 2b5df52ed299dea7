package released

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// commandLine has the commands of a program. A verb, such as "ledger transfer", is true, and a noun false.
type commandLine map[string]bool

var (
	listedCommand = regexp.MustCompile(`(?m)^  ([a-z][a-z0-9-]*) +[A-Z]`)
	invocation    = regexp.MustCompile(`(?m)(?:^|[\s(])acquired (?:--context \S+ )?([a-z][a-z0-9 -]*)`)
)

// discover adds the commands that a program's help lists below a command.
func (c commandLine) discover(t *testing.T, program, command string) {
	t.Helper()
	help, err := runOffline(program, command+" --help")
	if err == nil && strings.Contains(help, " --help --all") { // older releases list everything, and refuse --all
		help, err = runOffline(program, command+" --help --all")
	}
	if err != nil {
		t.Fatalf("%s --help: %v: %s", command, err, help)
	}
	_, below, hasChildren := strings.Cut(help, " [command]\n")
	if !hasChildren {
		c[command] = true
		return
	}
	// A noun on its own prints its help. A verb such as audit has children too, and asks for a context.
	alone, _ := runOffline(program, command)
	c[command] = !strings.Contains(alone, "Usage:")
	for _, child := range listedCommand.FindAllStringSubmatch(below, -1) {
		c.discover(t, program, strings.TrimSpace(command+" "+child[1]))
	}
}

func runOffline(program, command string) (string, error) {
	cmd := exec.Command(program, strings.Fields(command)...)
	cmd.Env = append(os.Environ(), "ACQUIRED_CONTEXT="+filepath.Join(buildDir, "missing.context"))
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// commandsIn returns the longest known command of each invocation in a script.
func (c commandLine) commandsIn(script string) (commands []string) {
	for _, match := range invocation.FindAllStringSubmatch(script, -1) {
		command := ""
		for _, word := range strings.Fields(match[1]) {
			longer := strings.TrimSpace(command + " " + word)
			if _, known := c[longer]; !known {
				break
			}
			command = longer
		}
		commands = append(commands, command)
	}
	return commands
}

func (c commandLine) canRun(script string) bool {
	for _, command := range c.commandsIn(script) {
		if !c[command] {
			return false
		}
	}
	return true
}

// withLog returns a script that runs a program, and logs each invocation that does not ask for help.
func withLog(t *testing.T, program, log string) string {
	t.Helper()
	const script = `#!/usr/bin/env bash
case " $* " in *" --help "* | *" -h "*) ;; *) echo "acquired $*" >>'%s' ;; esac
exec '%s' "$@"
`
	logging := filepath.Join(t.TempDir(), "acquired")
	syscall.ForkLock.RLock() // see withClock
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(logging, fmt.Appendf(nil, script, log, program), 0o700); err != nil {
		t.Fatal(err)
	}
	return logging
}
