package scenarios

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"acquired/jepsen/cluster"
	"acquired/jepsen/internal/testbed"
	"acquired/jepsen/programtest"
)

// TestMixedFaults is the short profile of the runner: every workload, and each fault once.
func TestMixedFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs real agents")
	}
	for _, program := range []string{"ip", "mount", "mkfs.ext4"} {
		programtest.Need(t, program)
	}
	if err := testbed.Available(); err != nil {
		t.Skipf("mixed faults cannot run here: %v", err)
	}
	if shallow, err := exec.Command("git", "rev-parse", "--is-shallow-repository").Output(); err != nil || string(shallow) != "false\n" {
		const missing = "the upgrade fault builds the last release from the git history, which is missing"
		if os.Getenv("CI") != "" {
			t.Fatal(missing)
		}
		t.Skip(missing)
	}
	t.Parallel()
	cluster.Binary(t) // makes go test notice changed sources
	runner := filepath.Join(t.TempDir(), "run")
	if output, err := exec.Command("go", "build", "-o", runner, "../run").CombinedOutput(); err != nil {
		t.Fatalf("build the runner: %v\n%s", err, output)
	}
	results, err := os.MkdirTemp("", "acquired-results-") // kept if the run fails
	if err != nil {
		t.Fatal(err)
	}
	output, err := exec.CommandContext(t.Context(), runner, "-time", "0", "-seed", "1", "-rate", "100", "-dir", results).CombinedOutput()
	t.Logf("%s", output)
	if err != nil {
		t.Fatalf("the run is not valid: %v", err)
	}
	if err := os.RemoveAll(results); err != nil {
		t.Error(err)
	}
}
