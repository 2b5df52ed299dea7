package programtest_test

import (
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"acquired/jepsen/programtest"
)

func TestMissingProgram(t *testing.T) {
	if os.Getenv("PROGRAMTEST_CHILD") != "" {
		programtest.Need(t, "no-such-program")
		return
	}
	if testing.Short() {
		t.Skip("it starts processes")
	}
	for setting, want := range map[string]string{"": "--- SKIP", "1": "--- FAIL"} {
		child := exec.Command(os.Args[0], "-test.v", "-test.run", "^TestMissingProgram$")
		child.Env = append(os.Environ(), "PROGRAMTEST_CHILD=1", "ACQUIRED_NEED_PROGRAMS="+setting)
		output, _ := child.CombinedOutput() // the output has the result
		if !strings.Contains(string(output), want) || !strings.Contains(string(output), "no-such-program is missing") {
			t.Errorf("ACQUIRED_NEED_PROGRAMS=%s: got %s, want %s and the program's name", setting, output, want)
		}
	}
}

// readSources returns the text of the repository's files with a suffix, by path.
func readSources(t *testing.T, suffix string) map[string]string {
	t.Helper()
	sources := make(map[string]string)
	for _, top := range []string{"client", "cmd", "fsm", "jepsen", "proto", "server"} {
		err := filepath.WalkDir(filepath.Join("../..", top), func(path string, _ fs.DirEntry, err error) error {
			if os.IsNotExist(err) {
				return nil // another test's temporary directory
			}
			if err != nil || !strings.HasSuffix(path, suffix) {
				return err
			}
			text, err := os.ReadFile(path)
			sources[path] = string(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(sources) == 0 {
		t.Fatalf("no file ends in %s", suffix)
	}
	return sources
}

func TestNoTestLooksUpItsOwnPrograms(t *testing.T) {
	lookup := regexp.MustCompile(`exec\.LookPath\(`)
	for path, text := range readSources(t, "test.go") {
		if lookup.MatchString(text) && filepath.Base(path) != "programtest.go" {
			t.Errorf("%s looks up a program: use programtest.Need, so that CI fails without it", path)
		}
	}
}

// If its program is missing, a script silently leaves out a line with a condition such as [exec:curl].
func TestScriptsHaveTheirPrograms(t *testing.T) {
	condition := regexp.MustCompile(`\[!?exec:([^\]]+)\]`)
	programs := make(map[string]bool)
	for _, text := range readSources(t, ".txtar") {
		for _, match := range condition.FindAllStringSubmatch(text, -1) {
			programs[match[1]] = true
		}
	}
	for _, program := range slices.Sorted(maps.Keys(programs)) {
		t.Run(program, func(t *testing.T) { programtest.Need(t, program) })
	}
}
