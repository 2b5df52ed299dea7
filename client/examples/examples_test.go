// Package examples_test runs the examples as somebody else's programs, against a node.
package examples_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"acquired/cmd/acquired/clitest"
	"acquired/jepsen/programtest"
)

// world is a folder outside of the checkout, with programs and a node.
type world struct {
	t           *testing.T
	folder      string
	environment []string
}

func (w *world) command(name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(w.t.Context(), filepath.Join(w.folder, "bin", name), args...)
	cmd.Dir, cmd.Env = w.folder, w.environment
	return cmd
}

// run runs a program to its end.
func (w *world) run(name string, args ...string) (output string, err error) {
	b, err := w.command(name, args...).CombinedOutput()
	return string(b), err
}

// acquired runs a command that succeeds.
func (w *world) acquired(line string) string {
	w.t.Helper()
	output, err := w.run("acquired", strings.Fields(line)...)
	if err != nil {
		w.t.Fatalf("acquired %s: %v\n%s", line, err, output)
	}
	return output
}

// start starts a program that runs until the test ends, and gives what it prints.
func (w *world) start(name string, args ...string) *bufio.Reader {
	w.t.Helper()
	cmd := w.command(name, args...)
	var log bytes.Buffer
	cmd.Stderr = &log
	output, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
		if w.t.Failed() {
			w.t.Logf("%s says:\n%s", name, &log)
		}
	})
	return bufio.NewReader(output)
}

func line(t *testing.T, from *bufio.Reader) string {
	t.Helper()
	s, err := from.ReadString('\n')
	if err != nil {
		t.Fatalf("after %q: %v", s, err)
	}
	return strings.TrimSpace(s)
}

// newWorld builds the examples in a module of their own, which uses the checkout, and starts a
// node.
func newWorld(t *testing.T) *world {
	t.Helper()
	checkout, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, folder: t.TempDir()}
	w.environment = append(os.Environ(), "ACQUIRED_HOME="+filepath.Join(w.folder, "home"), "ACQUIRED_CONTEXT=")
	write := func(name string, content []byte) {
		path := filepath.Join(w.folder, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, program := range []string{"check", "charge", "watch", "worker", "testdata/outlive"} {
		write(filepath.Join("programs", filepath.Base(program), "main.go"), contentOf(t, filepath.Join(program, "main.go")))
	}
	for name, source := range documentedPrograms(t) {
		write(filepath.Join("programs", name, "main.go"), source)
	}
	write("programs/go.mod", fmt.Appendf(nil, "module outside\n\ngo 1.26.0\n\nrequire acquired v0.0.0\n\nreplace acquired => %s\n", checkout))
	write("programs/go.sum", contentOf(t, filepath.Join(checkout, "go.sum")))
	write("files/open.txt", []byte("hello"))
	write("files/closed.txt", []byte("secret"))
	bin := filepath.Join(w.folder, "bin") + string(filepath.Separator)
	// GOFLAGS stays as it is, or all is compiled twice.
	build := exec.CommandContext(t.Context(), "go", "build", "-mod=mod", "-o", bin, "./...")
	build.Dir = filepath.Join(w.folder, "programs")
	build.Env = append(os.Environ(), "GOPROXY=off", "GOWORK=off")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the examples: %v\n%s", err, output)
	}
	if err := programtest.Build(filepath.Join(bin, "acquired")); err != nil {
		t.Fatal(err)
	}
	line(t, w.start("acquired", "agent", "--dev", "--base-port", fmt.Sprint(clitest.FreePorts(t, 1))))
	return w
}

func contentOf(t *testing.T, path string) []byte { return []byte(clitest.ReadFile(t, path)) }

func TestExamples(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds and runs programs")
	}
	t.Parallel()
	w := newWorld(t)
	w.check()
	w.charge()
	w.watch()
	w.worker()
	w.documented()
	if output, err := w.run("outlive", "/user/ada"); err != nil {
		t.Errorf("outlive: %v: %s", err, output)
	}
}

func (w *world) check() {
	t := w.t
	for _, command := range []string{
		"acl create /user/ada", "acl create /role/nobody", "acl grant /role/member /user/ada",
		"acl create /data/files/open.txt --parents", "acl create /data/files/closed.txt",
		"acl clause /data/files/closed.txt --op Read --to /role/nobody",
	} {
		w.acquired(command)
	}
	_, address, _ := strings.Cut(line(t, w.start("check", "127.0.0.1:0", "files", "/data/files")), "listening on ")
	for _, test := range []struct{ user, path, want string }{
		{"/user/ada", "open.txt", "200 OK: hello"},
		{"/user/ada", "closed.txt", "403 Forbidden: you may not read this\n"},
		{"/user/ada", "nothing", "404 Not Found: 404 page not found\n"},
		{"", "open.txt", "401 Unauthorized: authentication is required\n"},
	} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/"+test.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Remote-User", test.user)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if got := response.Status + ": " + string(body); err != nil || got != test.want {
			t.Errorf("%q asks for %s: %q, %v; want %q", test.user, test.path, got, err, test.want)
		}
	}
}

func (w *world) charge() {
	t := w.t
	for _, command := range []string{
		"ledger create-asset USD --scale 2", "ledger open-account /account/bank --asset USD --overdraft unlimited",
		"ledger open-account /account/lab --asset USD", "ledger open-account /account/centre --asset USD",
		"ledger transfer /account/bank /account/lab 10.00",
	} {
		w.acquired(command)
	}
	for _, test := range []struct {
		args []string
		// says is in the output, left what the payer has then.
		says, left string
		fails      bool
	}{
		{[]string{"job-1", "4.00", "echo", "working"}, "working\njob-1: 4.00 USD charged\n", "6.00", false},
		{[]string{"job-1", "4.00", "echo", "working"}, "job-1 was settled before: 4.00 USD charged\n", "6.00", false},
		{[]string{"job-2", "5.00", "false"}, "exit status 1", "6.00", true},
		{[]string{"job-3", "6.01", "echo", "working"}, "/account/lab cannot pay", "6.00", true},
	} {
		args := append([]string{test.args[0], "/account/lab", "/account/centre"}, test.args[1:]...)
		output, err := w.run("charge", args...)
		if !strings.Contains(output, test.says) || (err != nil) != test.fails || test.fails && strings.Contains(output, "working") {
			t.Errorf("charge %v: %v, %q; want %q", args, err, output, test.says)
		}
		if balance := w.acquired("ledger balance /account/lab -o json"); !strings.Contains(balance, `"available": "`+test.left+`"`) {
			t.Errorf("after charge %v there is %s, want %s available", args, balance, test.left)
		}
	}
}

func (w *world) watch() {
	t := w.t
	w.acquired("acl mkdir /data/watched")
	news := w.start("watch", "/data/watched")
	line(t, news)
	w.acquired("acl create /data/elsewhere")
	w.acquired("acl create /data/watched/new")
	if got := line(t, news); !strings.HasSuffix(got, " created /data/watched/new") {
		t.Errorf("watch prints %q, want that /data/watched/new was created", got)
	}

	access := w.start("watch", "/data/watched", "/user/ada")
	line(t, access)
	wantAccess := func(allowed bool) {
		if got, want := line(t, access), fmt.Sprint("/user/ada may read: ", allowed); got != want {
			t.Errorf("watch prints %q, want %q", got, want)
		}
	}
	wantAccess(true)
	w.acquired("identity disable /user/ada")
	wantAccess(false)
	w.acquired("identity enable /user/ada")
	wantAccess(true)
}

func (w *world) worker() {
	w.acquired("job create-queue /queue/words")
	w.start("worker", "/queue/words")
	if shown := w.acquired("job submit /queue/words --input files/open.txt --wait"); !strings.Contains(shown, "result     1") {
		w.t.Errorf("the worker counts the words of %q: %s", "hello", shown)
	}
}
