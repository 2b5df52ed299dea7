package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"acquired/jepsen/programtest"
)

// TestCommandsSeeTheDate runs the same Go program on two dates, so a cached binary would show the wrong one.
func TestCommandsSeeTheDate(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds programs")
	}
	if _, err := findLibfaketime(); err != nil {
		programtest.Missing(t, "libfaketime")
	}
	ondate := filepath.Join(t.TempDir(), "on date")
	if output, err := exec.Command("go", "build", "-o", ondate, ".").CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, output)
	}
	for _, date := range []string{"2032-02-29", "2021-01-01"} {
		cmd := exec.Command(ondate, date, "sh", "-c", "date -u +%F; go run ./testdata/today; exit 7")
		output, err := cmd.CombinedOutput()
		want := strings.Repeat(date+"\n", 2)
		if string(output) != want || cmd.ProcessState.ExitCode() != 7 {
			t.Errorf("got %q and %v, want %q and exit status 7", output, err, want)
		}
	}
}

func TestInvalidDateIsRefused(t *testing.T) {
	if start, err := parseStart("2031-02-29"); err == nil {
		t.Errorf("got %v, want an error", start)
	}
}
