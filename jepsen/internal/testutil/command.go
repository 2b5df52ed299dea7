package testutil

import (
	"bytes"
	"fmt"
	"os/exec"
	"strings"
	"testing"
)

// Try runs a command and returns its standard output. The error includes all that the command printed.
func Try(cmd *exec.Cmd) (string, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", cmd, err, stdout, &stderr)
	}
	return string(stdout), err
}

// Run runs a command and returns its standard output. It stops the test if the command fails.
func Run(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	stdout, err := Try(cmd)
	NoError(t, err)
	return stdout
}

// WantRefused runs a command, and marks the test as failed unless the command fails and prints the reason.
func WantRefused(t testing.TB, cmd *exec.Cmd, reason string) {
	t.Helper()
	output, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(output), reason) {
		t.Errorf("%s: got the error %v and\n%s\nwant a refusal with %q", cmd, err, output, reason)
	}
}
