package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

const exampleProgram = `package main

const factor = 2

var greeting = func() string { return "hello" }

func scale(n int) (result int) {
	defer func() { result++ }()
	result = n * factor
	return
}

func main() { print(greeting(), scale(10)) }
`

func TestOnlyTheSelectedMutantIsActive(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds programs")
	}
	root := t.TempDir()
	for name, content := range map[string]string{"go.mod": "module example\n", "main.go": exampleProgram} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	overlays, err := writeOverlays([]mutant{
		{name: "unchanged"},
		{name: "sum", edits: []edit{{"main.go", "n * factor", "n + factor"}}},
		{name: "two-functions", edits: []edit{{"main.go", "result++", "result--"}, {"main.go", "hello", "bye"}}},
		{name: "no-result", edits: []edit{{"main.go", "scale(10)", "scale(0)"}}},
		{name: "constant", edits: []edit{{"main.go", "factor = 2", "factor = 3"}}},
	}, root, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if overlays["sum"] != overlays["two-functions"] {
		t.Errorf("mutants of function bodies do not share a build: %v", overlays)
	}
	for name, want := range map[string]string{
		"unchanged": "hello21", "sum": "hello13", "two-functions": "bye19", "no-result": "hello1", "constant": "hello31",
	} {
		cmd := exec.Command("go", "run", "-overlay", overlays[name], ".")
		cmd.Dir = root
		cmd.Env = append(cmd.Environ(), selectorVariable+"="+name)
		got, err := cmd.CombinedOutput()
		if err != nil || string(got) != want {
			t.Errorf("%s printed %q (%v), want %q", name, got, err, want)
		}
	}
}
