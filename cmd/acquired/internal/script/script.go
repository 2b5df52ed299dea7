// Package script tells a command that a script runs from one that a person typed.
package script

import (
	"fmt"
	"os"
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
	arguments, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", leader))
	if err != nil {
		return true
	}
	typed := strings.ReplaceAll(string(arguments), "\x00", " ")
	return !strings.Contains(typed, command)
}
