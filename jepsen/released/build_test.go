package released

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// buildDir holds what the tests unpack and build. TestMain creates and removes it.
var buildDir string

// builds maps a name to the function that fills its directory, which runs once for all tests.
var builds sync.Map

// buildOnce returns the directory that fill has filled under that name.
func buildOnce(t *testing.T, name string, fill func(dir string) error) string {
	t.Helper()
	dir := filepath.Join(buildDir, name)
	build, _ := builds.LoadOrStore(name, sync.OnceValue(func() error {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		return fill(dir)
	}))
	if err := build.(func() error)(); err != nil {
		t.Fatalf("build %s: %v", name, err)
	}
	return dir
}

func runIn(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, output)
	}
	return nil
}

// sourceOf returns a directory with the source of a release, from the history of the repository.
// In a shallow clone it skips the test, or fails it in CI.
func sourceOf(t *testing.T, release string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(release, commitFile))
	if err != nil {
		t.Fatal(err)
	}
	commit := strings.TrimSpace(string(b))
	if err := runIn(".", "git", "cat-file", "-e", commit+"^{tree}"); err != nil {
		if os.Getenv("CI") != "" {
			t.Fatalf("CI requires the whole git history, which has no commit %s: %v", commit, err)
		}
		t.Skipf("the history has no commit %s: %v", commit, err)
	}
	// The program written against a release is younger than that release.
	const unpack = `cd "$(git rev-parse --show-toplevel)" && git archive "$1" | tar -x -C "$2" &&
		cp -r --parents jepsen/released/testdata/*/program "$2"`
	return buildOnce(t, filepath.Base(release)+"-source", func(dir string) error {
		return runIn(".", "sh", "-c", unpack, "sh", commit, dir)
	})
}

// lastProgram returns the path of the last release's binary, which is named acquired. No test builds an
// earlier release.
func lastProgram(t *testing.T) string {
	t.Helper()
	source := sourceOf(t, lastRelease(t))
	dir := buildOnce(t, "last-binary", func(dir string) error {
		// With -trimpath, the build cache works across directories.
		return runIn(source, "go", "build", "-trimpath", "-o", dir, "./cmd/acquired")
	})
	return filepath.Join(dir, "acquired")
}

// buildProgram builds the Go program of the last release with the client of the module around source.
func buildProgram(t *testing.T, source string) string {
	t.Helper()
	mainPackage := "acquired/jepsen/released/" + filepath.ToSlash(lastRelease(t)) + "/program"
	dir := buildOnce(t, "program-with-"+filepath.Base(source), func(dir string) error {
		return runIn(source, "go", "build", "-trimpath", "-o", dir, mainPackage)
	})
	return filepath.Join(dir, "program")
}
