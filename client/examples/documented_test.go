package examples_test

import (
	"bytes"
	"go/doc"
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const documentedExamples = "../example_tasks_test.go"

// documentedPrograms returns the examples of the client's documentation as the programs that it shows.
func documentedPrograms(t *testing.T) map[string][]byte {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, documentedExamples, nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	programs := make(map[string][]byte)
	for _, example := range doc.Examples(file) {
		if example.Play == nil {
			t.Fatalf("Example%s is not a complete program", example.Name)
		}
		var source bytes.Buffer
		if err := format.Node(&source, files, example.Play); err != nil {
			t.Fatal(err)
		}
		programs["Example"+example.Name] = source.Bytes()
	}
	return programs
}

// documented needs the bank account and the worker of the earlier steps.
func (w *world) documented() {
	w.acquired("acl mkdir /data/lab")
	want := map[string]string{"ExampleTransaction": "500.00 USD\n", "Example_grantAndCheck": "true\n", "Example_submitJob": "4\n"}
	for name := range documentedPrograms(w.t) {
		if got, err := w.run(name); err != nil || got != want[name] {
			w.t.Errorf("%s prints %q, %v; want %q", name, got, err, want[name])
		}
	}
}

// The command go doc prints no examples, so the package's comment quotes them.
func TestPackageCommentQuotesTheExamples(t *testing.T) {
	_, tasks, _ := strings.Cut(string(contentOf(t, "../doc.go")), "// # Common tasks\n")
	tasks, _, _ = strings.Cut(tasks, "// # ")
	if tasks == "" {
		t.Fatal("the package's comment has no common tasks")
	}
	examples := string(contentOf(t, documentedExamples))
	for line := range strings.Lines(tasks) {
		if code, isCode := strings.CutPrefix(line, "//\t"); isCode && !strings.Contains(examples, strings.TrimSpace(code)) {
			t.Errorf("no example has the line %q", code)
		}
	}
}

// A workspace resolves imports in all modules that any dependency has ever required, unlike a single module.
func TestClientResolvesInAWorkspace(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs the go command")
	}
	t.Parallel()
	checkout, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	service := t.TempDir()
	program := "package main\n\nimport _ \"acquired/client\"\n\nfunc main() {}\n"
	if err := os.WriteFile(filepath.Join(service, "main.go"), []byte(program), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"mod", "init", "example.org/service"}, {"work", "init", ".", checkout}, {"list", "-deps", "."}} {
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Dir, cmd.Env = service, append(os.Environ(), "GOWORK=")
		if output, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, output)
		}
	}
}
