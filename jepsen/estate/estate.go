// Package estate starts the programs that a computing centre runs, such as Slurm, OpenLDAP and
// MinIO, on loopback. The packages below it test acquired against them.
package estate

import (
	"embed"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"acquired/jepsen/cluster"
	"acquired/jepsen/programtest"
)

//go:embed scripts
var scripts embed.FS

// Need skips the test with -short, or if a program is missing. In CI, which sets
// ACQUIRED_NEED_PROGRAMS, a missing program fails the test.
func Need(t testing.TB, programs ...string) {
	t.Helper()
	if testing.Short() {
		t.Skip("it runs " + strings.Join(programs, ", "))
	}
	for _, program := range programs {
		programtest.Need(t, program)
	}
}

// Missing skips or fails the test as Need does, for a requirement that is not a program.
func Missing(t testing.TB, what string) {
	t.Helper()
	programtest.Missing(t, what)
}

// A Server is a program that one of the scripts starts.
type Server struct {
	// Dir holds the program's configuration, data and logs. Every user may enter it.
	Dir string
	// Port is the first of its 32 loopback ports.
	Port int
	// Env is the environment for its clients, as NAME=VALUE. Start sets it.
	Env []string

	t testing.TB
}

// New reserves a directory and ports, for tests that need them before the program starts. The
// program is stopped when the test ends.
func New(t testing.TB) *Server {
	t.Helper()
	// Other users cannot enter t.TempDir, and its name can be too long for a Unix socket.
	dir, err := os.MkdirTemp("", "estate-")
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{Dir: dir, Port: cluster.FreePorts(t, 32), t: t}
	t.Cleanup(func() {
		s.Stop()
		if t.Failed() {
			s.showLogs()
		}
		os.RemoveAll(dir)
	})
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(dir, scripts); err != nil {
		t.Fatal(err)
	}
	return s
}

// Start runs a script of the directory scripts, such as "slapd.sh", with its arguments after DIR
// and PORT. It returns when the program answers.
func (s *Server) Start(script string, args ...string) *Server {
	s.t.Helper()
	args = append([]string{filepath.Join(s.Dir, "scripts", script), s.Dir, strconv.Itoa(s.Port)}, args...)
	if output, err := exec.Command("sh", args...).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, output)
	}
	if env, err := os.ReadFile(filepath.Join(s.Dir, "env")); err == nil {
		s.Env = strings.Fields(strings.TrimPrefix(string(env), "export "))
	}
	return s
}

// Stop ends the program's processes, if they are running.
func (s *Server) Stop() {
	if _, err := os.Stat(filepath.Join(s.Dir, "started")); err != nil {
		return
	}
	if output, err := exec.Command("sh", filepath.Join(s.Dir, "scripts", "stop.sh"), s.Dir).CombinedOutput(); err != nil {
		s.t.Errorf("stop.sh: %v\n%s", err, output)
	}
}

// Getenv returns a variable of Env, or "".
func (s *Server) Getenv(name string) string {
	for _, variable := range s.Env {
		if value, ok := strings.CutPrefix(variable, name+"="); ok {
			return value
		}
	}
	return ""
}

// Command returns a client program with Env added to its environment.
func (s *Server) Command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), s.Env...)
	return cmd
}

func (s *Server) showLogs() {
	dir := os.DirFS(s.Dir)
	names, _ := fs.Glob(dir, "*.out")
	for _, name := range names {
		log, _ := fs.ReadFile(dir, name)
		s.t.Logf("end of %s:\n%s", name, log[max(0, len(log)-2000):])
	}
}
