// Package programtest builds acquired for tests, and finds the outside programs that they run. A test skips
// if its program is missing, but fails if ACQUIRED_NEED_PROGRAMS is set, as it is in CI.
package programtest

import (
	"os"
	"os/exec"
	"testing"
)

// Need returns the path of a program. It skips the test with -short, and calls Missing if it is not installed.
func Need(t testing.TB, program string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("it runs " + program)
	}
	path, err := exec.LookPath(program)
	if err != nil {
		path, err = exec.LookPath("/usr/sbin/" + program)
	}
	if err != nil {
		Missing(t, program)
	}
	return path
}

// Missing ends a test that requires something that is not installed, such as a library.
func Missing(t testing.TB, what string) {
	t.Helper()
	if os.Getenv("ACQUIRED_NEED_PROGRAMS") != "" {
		t.Fatalf("%s is missing: see .ci/install", what)
	}
	t.Skipf("%s is missing: see .ci/install", what)
}
