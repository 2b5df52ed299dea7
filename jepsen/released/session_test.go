package released

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"acquired/jepsen/cluster"
	"acquired/jepsen/programtest"
)

// A session is a file of commands, each in a line after "$ ", with what they
// print: standard output, or, of a command that fails, "status N" and standard
// error. Lines that begin with "#" are comments.
type session []exchange

type exchange struct {
	// comment is what stands before the command.
	comment string
	command string
	answer  string
}

func readSession(t *testing.T, path string) (s session) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	comment := ""
	for line := range strings.Lines(string(b)) {
		switch command, ok := strings.CutPrefix(line, "$ "); {
		case ok:
			s = append(s, exchange{comment: comment, command: strings.TrimSpace(command)})
			comment = ""
		case strings.HasPrefix(line, "#"), strings.TrimSpace(line) == "":
			comment += line
		case len(s) > 0:
			s[len(s)-1].answer += line
		}
	}
	return s
}

func (s session) write(t *testing.T, path string) {
	t.Helper()
	var b bytes.Buffer
	for _, e := range s {
		fmt.Fprintf(&b, "%s$ %s\n%s", e.comment, e.command, e.answer)
	}
	if err := os.WriteFile(path, b.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// A terminal runs commands as an operator of the cluster, in its folder.
type terminal struct {
	// withoutDirectory is set for a new cluster, which never syncs with the recording's LDAP directory.
	withoutDirectory bool

	cluster *cluster.Cluster
	// program is the path of the program, which is named acquired.
	program string
	// restored is set once a snapshot was restored at format 4 or later.
	restored bool
	// env is added to the environment of commands.
	env []string
}

func (x terminal) run(t *testing.T, command string) (answer string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a command may start a worker
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.Dir = x.cluster.Dir
	cmd.Env = append(os.Environ(),
		"PATH="+filepath.Dir(x.program)+string(os.PathListSeparator)+os.Getenv("PATH"),
		"ACQUIRED_CONTEXT=./operator.context", "ACQUIRED_HOME="+filepath.Join(x.cluster.Dir, "home"), "SSH_AUTH_SOCK=",
		"ACQUIRED_URL="+x.url(), "CLUSTER="+x.cluster.Config().Cluster, "PYTHONDONTWRITEBYTECODE=1", "PYTHON_CLIENT="+pythonClient)
	cmd.Env = append(cmd.Env, x.env...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if err == nil {
		return stdout.String()
	}
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		t.Fatalf("%s: %v", command, err)
	}
	return fmt.Sprintf("%sstatus %d\n%s", stdout.String(), exit.ExitCode(), stderr.String())
}

// pythonClient is the directory of today's Python client.
var pythonClient, _ = filepath.Abs("../../client/python")

// url returns where the first node serves REST calls, or "" for a release that has none.
func (x terminal) url() (url string) {
	x.cluster.Node("node1").Configure(func(config map[string]any) {
		if https, ok := config["https"].(map[string]any); ok {
			url = fmt.Sprint("https://", https["listen"])
		}
	})
	return url
}

// must runs a command that must succeed.
func (x terminal) must(t *testing.T, command string) {
	t.Helper()
	if got := x.run(t, command+" >/dev/null"); got != "" {
		t.Fatalf("%s: %s", command, got)
	}
}

// verify checks the books, and that all nodes have the same state.
func (x terminal) verify(t *testing.T) {
	t.Helper()
	for _, command := range []string{"ledger verify", "claim verify", "usage verify", "cluster hash"} {
		x.must(t, "acquired "+command)
	}
}

// playReads checks that the recorded cluster gives the answers that it gave to its release.
func (x terminal) playReads(t *testing.T, release string) {
	t.Helper()
	x.play(t, filepath.Join(release, readFile), true)
	if _, err := os.Stat(filepath.Join(release, connectedFile)); !errors.Is(err, os.ErrNotExist) {
		x.play(t, filepath.Join(release, connectedFile), true)
	}
}

// playREST plays the REST session of a release that has one.
func (x terminal) playREST(t *testing.T, release string) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(release, restFile)); errors.Is(err, os.ErrNotExist) {
		return
	}
	x.play(t, filepath.Join(release, restFile), false)
}

// play runs the commands of a session, which must answer as they did. The
// answers of another cluster have other times, indices and hashes.
func (x terminal) play(t *testing.T, path string, sameCluster bool) {
	t.Helper()
	for _, e := range readSession(t, path) {
		for _, program := range []string{"curl", "python3"} {
			if strings.Contains(e.command, program) {
				programtest.Need(t, program)
			}
		}
		got := x.run(t, e.command)
		e.answer = x.corrected(t, path, e)
		// Released versions wrongly exited with 0 when records were not counted.
		if strings.HasPrefix(e.command, "acquired usage submit") && strings.Contains(e.answer, `"state": "failed"`) && !strings.Contains(e.answer, "status 1\n") {
			got, _, _ = strings.Cut(got, "status 1\n")
		}
		if x.withoutDirectory && strings.Contains(e.command, "identity whoami") {
			e.answer = directoryRoles.ReplaceAllString(e.answer, "")
		}
		if strings.HasPrefix(e.command, "acquired ledger audit") {
			e.answer, got = comparableAuditLogs(t, e.answer, got, x.restored)
		}
		if missing := lost(e.answer, got, sameCluster); missing != "" {
			t.Errorf("%s: %s\nit answered\n%.2000s\nand now\n%.2000s", e.command, missing, e.answer, got)
		}
	}
}

// lost says what a program that reads the answer that was would miss in the one
// that is: a field, an element, a value. Fields may have been added.
func lost(was, is string, sameCluster bool) string {
	old, now := values(was), values(is)
	if len(old) != len(now) {
		return fmt.Sprintf("%d values, want %d", len(now), len(old))
	}
	for i := range old {
		if missing := lostIn("", old[i], now[i], sameCluster); missing != "" {
			return missing
		}
	}
	return ""
}

// values gives the JSON of an answer, one value after another, and each line
// that is none as a string.
func values(answer string) (all []any) {
	for answer != "" {
		decoder := json.NewDecoder(strings.NewReader(answer))
		decoder.UseNumber()
		var value any
		if err := decoder.Decode(&value); err == nil {
			all = append(all, value)
			answer = strings.TrimLeft(answer[decoder.InputOffset():], "\n")
			continue
		} else if errors.Is(err, io.EOF) {
			break
		}
		line, rest, _ := strings.Cut(answer, "\n")
		all, answer = append(all, line), rest
	}
	return all
}

func lostIn(at string, was, is any, sameCluster bool) string {
	switch was := was.(type) {
	case map[string]any:
		now, ok := is.(map[string]any)
		if !ok {
			return fmt.Sprintf("%s is %v, want an object", at, is)
		}
		for name, value := range was {
			if _, text := value.(string); text && forPeople[name] {
				continue
			}
			found, ok := now[name]
			if !ok {
				return at + "." + name + " is missing"
			}
			if ofOneCluster[name] && !sameCluster || forecasts[name] || saidSince[name] && value == "" {
				continue
			}
			if missing := lostIn(at+"."+name, value, found, sameCluster); missing != "" {
				return missing
			}
		}
		return ""
	case []any:
		now, ok := is.([]any)
		if !sameCluster && auditPaths.MatchString(at) {
			now = slices.DeleteFunc(now, func(path any) bool { return !slices.Contains(was, path) })
		}
		if !ok || len(now) != len(was) {
			return fmt.Sprintf("%s is %v, want %d elements", at, is, len(was))
		}
		for i := range was {
			if missing := lostIn(fmt.Sprintf("%s[%d]", at, i), was[i], now[i], sameCluster); missing != "" {
				return missing
			}
		}
		return ""
	}
	old, now := fmt.Sprintf("%T %v", was, was), fmt.Sprintf("%T %v", is, is)
	if !sameCluster {
		if idField.MatchString(at) && indexID.MatchString(old) && indexID.MatchString(now) {
			return ""
		}
		if auditText.MatchString(at) {
			return ""
		}
		old, now = ofOneRun.ReplaceAllString(old, "*"), ofOneRun.ReplaceAllString(now, "*")
	}
	if old != now {
		return fmt.Sprintf("%s is %v, want %v", at, is, was)
	}
	return ""
}

var (
	// forPeople are fields of answers whose words may change.
	forPeople = map[string]bool{"message": true, "hint": true, "detail": true, "text": true}
	// saidSince are fields that the release left empty though there was something to say:
	// when the certificate of the caller ends.
	saidSince = map[string]bool{"expires": true}
	// forecasts are fields whose value depends on the time of asking.
	forecasts = map[string]bool{"runs_out": true, "funds_run_out": true}
	// ofOneCluster are fields with a value that another cluster does not have.
	ofOneCluster = map[string]bool{
		"addresses": true, "cluster": true, "created": true, "cursor": true, "failed_index": true, "format": true, "index": true,
		"milliseconds": true, "note": true, "principal_birth": true, "serial": true, "session": true, "signature": true, "size": true, "term": true, "verifier": true,
	}
	// ofOneRun is what strings say of one run: times, hashes, ids and keys that were made,
	// and the version of the program.
	ofOneRun = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z|\b[0-9a-f]{64}\b|\b[a-z2-7]{26}\b|` +
		`\b[a-z2-7]{16}(\+[0-9a-f]{8}\+\S+)?|\(devel\)|v\d+\.\d+\.\d+\S*( [0-9a-f]{40})?|\bunknown$|` +
		`\b[0-9a-f]{16}\b|\b\d{19}\b|\b[A-Z2-7]{20,26}\b|#\d+\.\d+`)
	// directoryRoles are the roles that the recording's LDAP directory granted, as elements of a list.
	directoryRoles = regexp.MustCompile(`\{\s*"path": "/role/in/physics/\+\w+"\s*\},`)
	// auditText is the wording of an audit line, which a newer format may change for new lines.
	auditText = regexp.MustCompile(`^\.lines\[\d+\]\.(what|details)$`)
	// auditPaths are the paths that an audit line concerns, to which a newer format may add for new lines.
	auditPaths = regexp.MustCompile(`^\.lines\[\d+\]\.accounts$`)
	// indexID is an id that is made from the index of a log entry, and idField a field that holds one.
	indexID = regexp.MustCompile(`^string \d+\.\d+$`)
	idField = regexp.MustCompile(`\.(id|ids\[\d+\]|job|jobs\[\d+\]|version)$`)
)
