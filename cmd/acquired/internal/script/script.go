// Package script tells a command that a script runs from one that a person typed.
package script

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Runs reports whether a command, such as "project rm", has only inherited its terminal from a script.
// An interactive shell starts a foreground process group for each line that is typed, so the leader of that
// group is what the user ran.
func Runs(command string) bool {
	leader, err := unix.IoctlGetInt(unix.Stdin, unix.TIOCGPGRP)
	if err != nil || leader == os.Getpid() {
		return false
	}
	// A wrapper, such as sudo or sh -c, has the command among its arguments.
	return !strings.Contains(strings.Join(commandLine(leader), " "), command)
}

// IsTyped reports whether this process is what the user ran, by itself or through a wrapper such as timeout.
// It is stricter than !Runs: it is false within sh -c, and without a controlling terminal.
func IsTyped() bool {
	leader, err := unix.IoctlGetInt(unix.Stdin, unix.TIOCGPGRP)
	if err != nil {
		return false
	}
	if leader == os.Getpid() {
		return true
	}
	typed := commandLine(leader)
	start := len(typed) - len(os.Args)
	return start > 0 && filepath.Base(typed[start]) == filepath.Base(os.Args[0]) && slices.Equal(typed[start+1:], os.Args[1:])
}

// commandLine returns the words that started a process, or nil if they are unknown.
func commandLine(pid int) []string {
	words, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil {
		return nil
	}
	return strings.Split(strings.TrimSuffix(string(words), "\x00"), "\x00")
}
