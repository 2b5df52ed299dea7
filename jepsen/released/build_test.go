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
		t.Skipf("the history has no commit %s to build: %v", commit, err)
	}
	// The programs written against the releases are younger than they are.
	const unpack = `cd "$(git rev-parse --show-toplevel)" && git archive "$1" | tar -x -C "$2" &&
		cp -r --parents jepsen/released/testdata/*/program "$2"`
	return buildOnce(t, filepath.Base(release)+"-source", func(dir string) error {
		return runIn(".", "sh", "-c", unpack, "sh", commit, dir)
	})
}

// sourceToBuild is sourceOf for a test that compiles the release. That takes minutes, so make check
// does it only for the last release.
func sourceToBuild(t *testing.T, release string) string {
	t.Helper()
	if os.Getenv("ACQUIRED_TIER") == "check" && release != lastRelease(t) {
		t.Skip("make check-full runs this: it builds an older release")
	}
	return sourceOf(t, release)
}

// programOf returns the path of a release's own binary, which is named acquired.
func programOf(t *testing.T, release string) string {
	t.Helper()
	source := sourceToBuild(t, release)
	dir := buildOnce(t, filepath.Base(release)+"-binary", func(dir string) error {
		// With -trimpath, the build cache works across directories.
		return runIn(source, "go", "build", "-trimpath", "-o", dir, "./cmd/acquired")
	})
	return filepath.Join(dir, "acquired")
}

// buildProgram builds the Go program of a release with the client of the module around source.
func buildProgram(t *testing.T, source, release string) string {
	t.Helper()
	name := fmt.Sprintf("%s-program-with-%s", filepath.Base(release), filepath.Base(source))
	dir := buildOnce(t, name, func(dir string) error {
		return runIn(source, "go", "build", "-trimpath", "-o", dir, "acquired/jepsen/released/"+filepath.ToSlash(release)+"/program")
	})
	return filepath.Join(dir, "program")
}
