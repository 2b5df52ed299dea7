package main

import (
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/clitest"
	"acquired/cmd/acquired/command/cluster"
)

const (
	// repository is where the documents are, seen from this package.
	repository = "../.."
	// documentScripts has a script for each document with commands.
	documentScripts = "testdata/docs"
)

// samples are the files that the documents name by their paths in the repository.
var samples = []string{"cmd/acquired/command/ledger/swf/testdata/small.swf", "docs/examples/*", "client/python/*/*.py", "cmd/acquired/demo.sh"}

// TestDocumentScripts runs the commands of the documents, with real agents.
func TestDocumentScripts(t *testing.T) {
	needProgram(t)
	checkout, err := filepath.Abs(repository)
	if err != nil {
		t.Fatal(err)
	}
	testscript.Run(t, testscript.Params{
		Dir:                 documentScripts,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		UpdateScripts:       *update,
		Condition:           rootCondition,
		Setup: func(env *testscript.Env) error {
			// Many scripts report usage, and then expect it in the current day or month.
			clitest.WaitForRoom()
			// Each script releases its ports when it ends: together they would use up the range.
			port := clitest.FreePorts(env.T().(testing.TB), 8)
			env.Setenv("ACQUIRED_HOME", filepath.Join(env.WorkDir, "home"))
			env.Setenv("ACQUIRED_CONTEXT", "")
			env.Setenv("BASE_PORT", strconv.Itoa(port))
			env.Setenv("WEB", "http://localhost:"+strconv.Itoa(port+4))
			env.Setenv("HTTP", "http://"+net.JoinHostPort("127.0.0.1", strconv.Itoa(port+2)))
			env.Setenv("SMTP", "127.0.0.1:"+strconv.Itoa(port+5))
			env.Setenv("MAILPIT", "127.0.0.1:"+strconv.Itoa(port+6))
			env.Setenv("MINIO", "127.0.0.1:"+strconv.Itoa(port+7))
			env.Setenv("SERVICE", "127.0.0.1:"+strconv.Itoa(port+8))
			env.Setenv("CHECKOUT", checkout)
			env.Setenv("LOOPBACK", "127.0.0.1")
			inheritClock(env)
			addMachines(env)
			env.Values[scriptTest{}] = env.T()
			err := copySamples(env.WorkDir)
			env.Values[filesAtStart{}] = filesBelow(env.WorkDir)
			return err
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){
			"status":     exitStatus,
			"typed":      typed,
			"eventually": eventually,
			"providers":  identityProviders,
			"slapd":      startSlapd,
			"voters":     voters,
			"trusting":   trusting,
			"answers":    answers,
			"metrics":    metrics,
			"asitbegan":  asItBegan,
			"capture":    captureOutput,
			"shape":      shapeOfOutput,
			"shown":      shownOutput,
			"sshkeys":    sshKeys,
			"centre":     startCentre,
			"browse":     browseScript,
			"domains":    everyDomain,
			"writes":     tracedWrites,
			"agekey":     ageKey,
			"slurm":      startSlurm,
			"blocks":     saveBlocks,
			"go":         goCommand,
			"pymodules":  pythonModules,
			"expiring":   expiringCertificates,
			"ssh":        runOnMachine,
			"scp":        copyBetweenMachines,
		},
	})
}

// rootCondition is "[root]", for commands that people run with sudo.
func rootCondition(name string) (bool, error) {
	if name != "root" {
		return false, fmt.Errorf("unknown condition %q", name)
	}
	return os.Geteuid() == 0, nil
}

// copySamples puts the samples of the repository under the same names into a
// folder.
func copySamples(folder string) error {
	for _, pattern := range samples {
		found, err := fs.Glob(os.DirFS(repository), pattern)
		if err != nil {
			return err
		}
		if len(found) == 0 {
			return fmt.Errorf("there are no samples %s", pattern)
		}
		for _, sample := range found {
			if err := copyFile(filepath.Join(repository, sample), filepath.Join(folder, sample)); err != nil {
				return err
			}
		}
	}
	return nil
}

func copyFile(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o600)
}

// filesAtStart is the key of the files that a script begins with.
type filesAtStart struct{}

// filesBelow lists the files in a folder but for those in .tmp, which are the script's own.
func filesBelow(folder string) (files []string) {
	_ = filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && (entry.Name() == ".tmp" || path == filepath.Join(folder, "home", "members")) {
			return fs.SkipDir
		}
		if err == nil && !entry.IsDir() {
			files = append(files, path)
		}
		return err
	})
	return files
}

// asItBegan is "asitbegan": whoever typed the commands of the document has the files and the
// contexts that were there before, and no agent runs any more.
func asItBegan(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) > 0 {
		ts.Fatalf("usage: asitbegan")
	}
	if left := ts.BackgroundCmds(); len(left) > 0 {
		ts.Fatalf("%d commands still run", len(left))
	}
	got, want := filesBelow(ts.Getenv("WORK")), ts.Value(filesAtStart{}).([]string)
	if !slices.Equal(got, want) {
		ts.Fatalf("files: got %v, want those of the beginning: %v", got, want)
	}
}

// voters is "voters N": waits until the cluster has a leader and N voters, all
// of them healthy.
func voters(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: voters number")
	}
	got := ""
	await(ts, func() bool {
		if err := ts.Exec("acquired", "cluster", "status", "-o", "json"); err != nil {
			got = err.Error()
			return false
		}
		var s cluster.Status
		ts.Check(json.Unmarshal([]byte(ts.ReadFile("stdout")), &s))
		members, healthy := 0, 0
		for _, node := range s.Nodes {
			if node.Suffrage == "none" || node.Suffrage == "standby" {
				continue
			}
			members++
			if node.Suffrage == "voter" && node.Healthy {
				healthy++
			}
		}
		got = fmt.Sprintf("leader %q, %d members of which %d are healthy voters", s.Leader, members, healthy)
		return s.Leader != "" && members == healthy && strconv.Itoa(healthy) == args[0]
	}, func() string { return "got " + got + ", want a leader and " + args[0] + " healthy voters" })
}

// trusting is "trusting N": waits until all nodes trust the same N authorities, and have
// certificates of the same one.
func trusting(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: trusting number")
	}
	var s cluster.Status
	await(ts, func() bool {
		if ts.Exec("acquired", "cluster", "status", "-o", "json") != nil {
			return false
		}
		s = cluster.Status{}
		ts.Check(json.Unmarshal([]byte(ts.ReadFile("stdout")), &s))
		s.Nodes = slices.DeleteFunc(s.Nodes, func(n cluster.NodeStatus) bool { return n.Suffrage == "none" }) // removed
		return !slices.ContainsFunc(s.Nodes, func(n cluster.NodeStatus) bool {
			return strconv.Itoa(len(n.Authorities)) != args[0] || !slices.Equal(n.Authorities, s.Nodes[0].Authorities)
		})
	}, func() string {
		return fmt.Sprintf("the nodes are %+v, want all to trust %s authorities", s.Nodes, args[0])
	})
}

// answers is "answers URL CODE": waits until an HTTP GET is answered with it.
func answers(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: answers url code")
	}
	got := ""
	await(ts, func() bool {
		code, body, err := get(args[0])
		got = fmt.Sprintf("%d %s %v", code, body, err)
		return err == nil && strconv.Itoa(code) == args[1]
	}, func() string { return args[0] + ": got " + got + ", want " + args[1] })
}

func get(url string) (code int, body string, err error) {
	client := http.Client{Timeout: 5 * time.Second}
	res, err := client.Get(url)
	if err != nil {
		return 0, "", err
	}
	defer res.Body.Close()
	content, err := io.ReadAll(res.Body)
	return res.StatusCode, string(content), err
}

var (
	metricHelp = regexp.MustCompile(`(?m)^# HELP (acquired_\w+) `)
	metricCell = regexp.MustCompile("(?m)^\\| `(acquired_\\w+)` \\|")
)

// metrics is "metrics URL": the metrics there must be those of the table in
// docs/operate/monitoring.md.
func metrics(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: metrics url")
	}
	_, body, err := get(args[0])
	ts.Check(err)
	document, err := os.ReadFile(filepath.Join(repository, "docs/operate/monitoring.md"))
	ts.Check(err)
	got, want := matches(metricHelp, body), matches(metricCell, string(document))
	// "cluster backup" serves those itself.
	want = slices.DeleteFunc(want, func(name string) bool { return strings.HasPrefix(name, "acquired_backup_") })
	if !slices.Equal(got, want) {
		ts.Fatalf("metrics: got %v, docs/operate/monitoring.md has %v", got, want)
	}
}

// matches gives the first groups of all matches, sorted.
func matches(pattern *regexp.Regexp, text string) (all []string) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	slices.Sort(all)
	return all
}

// shownOutput is "shown DOCUMENT COMMAND": what the last command wrote, to
// standard output and then to standard error, must be what the document shows
// behind the prompt with the command.
func shownOutput(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: shown document command")
	}
	document, err := os.ReadFile(filepath.Join(repository, args[0]))
	ts.Check(err)
	_, rest, found := strings.Cut(string(document), "\n$ "+args[1]+"\n")
	if !found {
		ts.Fatalf("%s does not show %s", args[0], args[1])
	}
	want := ""
	for line := range strings.Lines(rest) {
		if strings.HasPrefix(line, "```") || strings.HasPrefix(line, "$ ") {
			break
		}
		want += line
	}
	if got := ts.ReadFile("stdout") + ts.ReadFile("stderr"); got != want {
		ts.Fatalf("%s: got\n%s%s shows\n%s", args[1], got, args[0], want)
	}
}

// captureOutput is "capture VARIABLE REGEXP": it sets the variable to the first group of the match in
// the last standard output.
func captureOutput(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: capture variable regexp")
	}
	match := regexp.MustCompile(args[1]).FindStringSubmatch(ts.ReadFile("stdout"))
	if len(match) < 2 {
		ts.Fatalf("no match for %s", args[1])
	}
	ts.Setenv(args[0], match[1])
}

// shapeOfOutput is "shape COMMAND": standard output must have the names of the
// JSON that the command reference shows for the command.
func shapeOfOutput(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: shape command")
	}
	_, rest, begun := strings.Cut(jsonSamples()[args[0]], "\n```json\n")
	want, _, ended := strings.Cut(rest, "\n```\n")
	if !begun || !ended {
		ts.Fatalf("%s has no JSON of %s", jsonSamplesFile, args[0])
	}
	got := jsonNames(ts, ts.ReadFile("stdout"))
	if want := jsonNames(ts, want); !slices.Equal(got, want) {
		ts.Fatalf("%s: got the names %v, %s has %v", args[0], got, jsonSamplesFile, want)
	}
}

// jsonNames gives the names in a JSON document with those they are in, sorted and
// without repetition.
func jsonNames(ts *testscript.TestScript, document string) (all []string) {
	var value any
	ts.Check(json.Unmarshal([]byte(document), &value))
	var collect func(prefix string, value any)
	collect = func(prefix string, value any) {
		switch value := value.(type) {
		case map[string]any:
			for name, inner := range value {
				all = append(all, prefix+name)
				collect(prefix+name+".", inner)
			}
		case []any:
			for _, inner := range value {
				collect(prefix, inner)
			}
		}
	}
	collect("", value)
	slices.Sort(all)
	return slices.Compact(all)
}

// TestDocumentedCommands holds the documents to the scripts: what a document
// tells people to type, its script runs, in the same order.
func TestDocumentedCommands(t *testing.T) {
	t.Parallel()
	targets := makeTargets(t)
	for _, document := range documents(t) {
		commands := slices.DeleteFunc(documentCommands(t, document), func(command string) bool {
			target, isMake := strings.CutPrefix(command, "make ")
			if isMake && !slices.Contains(targets, target) {
				t.Errorf("%s: %q: the Makefile has no such target", document, command)
			}
			return isMake
		})
		if len(commands) == 0 {
			continue
		}
		name := strings.ToLower(strings.TrimSuffix(filepath.Base(document), ".md")) + ".txtar"
		script := scriptCommands(t, filepath.Join(documentScripts, name))
		for _, command := range commands {
			at := slices.Index(script, command)
			if at < 0 {
				t.Errorf("%s: %q is not run by %s, or not in this order", document, command, name)
				continue
			}
			script = script[at+1:]
		}
	}
}

// documents gives the paths of the documents in the repository.
func documents(t *testing.T) (all []string) {
	t.Helper()
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md"} {
		found, err := filepath.Glob(filepath.Join(repository, pattern))
		if err != nil || len(found) == 0 {
			t.Fatalf("documents %s: got %v, %v", pattern, found, err)
		}
		all = append(all, found...)
	}
	return all
}

// killedJobs is how people end what runs in the background.
var killedJobs = regexp.MustCompile(`^kill( %\d)+$`)

// exportedOutput is a command whose output goes into a variable. A script runs it, and then "capture".
var exportedOutput = regexp.MustCompile(`^export \w+=\$\(((?:acquired|ssh) .*)\)$`)

// joinedHost is the address of a new node's machine. A script's nodes are all on loopback.
var joinedHost = regexp.MustCompile(`(cluster join .*--host) 10\.[\d.]+`)

// onMachine is how the line before a block says that its commands run on a node's machine.
var onMachine = regexp.MustCompile("[Oo]n `(\\w+)`, as root")

// documentCommands gives the lines of sh blocks, and of others those that begin
// with a prompt. Whether a command runs in the background is left out. A command
// for a node's machine begins with "ssh root@MACHINE", as it does in a script.
func documentCommands(t *testing.T, path string) (commands []string) {
	t.Helper()
	block, login := "", ""
	for line := range strings.Lines(clitest.ReadFile(t, path)) {
		line = killedJobs.ReplaceAllString(strings.TrimSpace(line), "kill -INT")
		line = exportedOutput.ReplaceAllString(line, "$1")
		line = joinedHost.ReplaceAllString(line, "$1 $$LOOPBACK")
		fence, isFence := strings.CutPrefix(line, "```")
		prompted, isPrompted := strings.CutPrefix(line, "$ ")
		switch {
		case isFence && block == "":
			block = fence + " block"
		case isFence:
			block, login = "", ""
		case block == "sh block" && line != "":
			commands = append(commands, login+scriptBackground.ReplaceAllString(line, ""))
		case block != "" && isPrompted:
			commands = append(commands, login+prompted)
		case block == "" && line != "":
			login = ""
			if machine := onMachine.FindStringSubmatch(line); machine != nil {
				login = "ssh root@" + machine[1] + " "
			}
		}
	}
	return commands
}

var (
	scriptPrefix     = regexp.MustCompile(`^(\[\S+\] )*(! )?(exec |eventually |status \d+ )`)
	scriptBackground = regexp.MustCompile(` &(\w+&)?$`)
	// scriptWords are what a person types for what a script has.
	scriptWords = strings.NewReplacer("$UNIX_USER", "rosa", " --interval 1s", "", "$SSH_PORT -F ssh_config", "7403",
		"$LDAP_URL", "ldaps://ldap.example.org", "$OPENID_URL", "https://login.example.org", "$SAML_URL", "https://federation.example.org/metadata.xml",
		" --base-port $BASE_PORT", "", "$WORK", "$PWD", "$HTTP", "http://127.0.0.1:7402", "${:}", ":", "$LAST_GOOD_INDEX", "13",
		"env TMPDIR=/tmp acquired", `sudo "$(command -v acquired)"`, // other users cannot enter a script's own TMPDIR
		"$RENUMBER", "'s/10[.]0[.]0[.]/10.2.0./g'",
		"kill -INT worker", "kill -INT", "edit -replace acquired=$CHECKOUT", "edit -replace acquired=$PWD")
)

// scriptCommands gives the commands of a script as people would type them.
func scriptCommands(t *testing.T, path string) (commands []string) {
	t.Helper()
	for line := range strings.Lines(clitest.ReadFile(t, path)) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "-- ") {
			break
		}
		if setting, ok := strings.CutPrefix(line, "env "); ok {
			line = "export " + setting
			if name, empty := strings.CutSuffix(setting, "="); empty {
				line = "unset " + name
			}
		}
		line = scriptBackground.ReplaceAllString(scriptPrefix.ReplaceAllString(line, ""), "")
		commands = append(commands, scriptWords.Replace(line))
	}
	return commands
}

var makeTarget = regexp.MustCompile(`(?m)^([a-z0-9-]+):`)

func makeTargets(t *testing.T) []string {
	t.Helper()
	return matches(makeTarget, clitest.ReadFile(t, filepath.Join(repository, "Makefile")))
}

var (
	documentSource   = regexp.MustCompile("`((?:fsm|server|client|proto|cmd|jepsen)/[\\w/.]+)`")
	documentFunction = regexp.MustCompile("`(\\w+)`(?: and `\\w+`)? in `([\\w/]+\\.go)`")
)

// TestArchitectureNamesWhatIsThere checks that the files and functions named in docs/architecture.md
// and docs/contribute exist, except for those that the examples add.
func TestArchitectureNamesWhatIsThere(t *testing.T) {
	t.Parallel()
	pages, err := fs.Glob(os.DirFS(repository), "docs/contribute/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("docs/contribute has no pages: %v", err)
	}
	example := regexp.MustCompile("quota|retire_asset")
	functions := 0
	for _, page := range append(pages, "docs/architecture.md") {
		document := clitest.ReadFile(t, filepath.Join(repository, page))
		for _, name := range matches(documentSource, document) {
			if !example.MatchString(name) && !cli.FileExists(filepath.Join(repository, name)) {
				t.Errorf("%s names %s, which does not exist", page, name)
			}
		}
		for _, found := range documentFunction.FindAllStringSubmatch(document, -1) {
			functions++
			name, file := found[1], found[2]
			source := clitest.ReadFile(t, filepath.Join(repository, file))
			if !regexp.MustCompile(`(?m)^(func (\([^)]*\) )?|const |var |\t)` + name + `\b`).MatchString(source) {
				t.Errorf("%s names %s in %s, where it is not declared", page, name, file)
			}
		}
	}
	if functions == 0 {
		t.Error("no page names a function with its file")
	}
}

func TestConfigurationIsDocumented(t *testing.T) {
	t.Parallel()
	document := clitest.ReadFile(t, filepath.Join(repository, "docs/reference/agent-yaml.md"))
	for _, key := range configurationKeys(reflect.TypeFor[cluster.AgentConfig]()) {
		if !strings.Contains(document, "| `"+key+"` |") {
			t.Errorf("docs/reference/agent-yaml.md does not say what %s is in agent.yaml", key)
		}
	}
}

// configurationKeys gives the keys of a configuration, those of its parts behind
// a point.
func configurationKeys(of reflect.Type) (keys []string) {
	for field := range of.Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		switch {
		case key == "":
		case field.Type.Kind() == reflect.Struct:
			for _, inner := range configurationKeys(field.Type) {
				keys = append(keys, key+"."+inner)
			}
		default:
			keys = append(keys, key)
		}
	}
	return keys
}
