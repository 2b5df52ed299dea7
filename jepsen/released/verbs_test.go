package released

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"acquired/jepsen/cluster"
	"acquired/jepsen/estate"
)

var everyVerb = flag.Bool("every-verb", false, "run TestEveryVerb")

const (
	stepsFile          = "testdata/verbs/steps.sh"
	connectedStepsFile = "testdata/verbs/connected.sh"
	functionsFile      = "testdata/verbs/functions.sh"
)

// TestEveryVerb runs each verb of each released command line against today's server.
func TestEveryVerb(t *testing.T) {
	if !*everyVerb {
		t.Skip("make test-released-verbs runs it")
	}
	estate.Need(t, "bash", "curl", "openssl", "python3")
	// A release keeps the verbs of those before it, even if its help no longer lists them.
	known := make(commandLine)
	for _, release := range releases(t) {
		program := clockedRelease(t, release)
		known.discover(t, program, "")
		commands := maps.Clone(known)
		t.Run(filepath.Base(release), func(t *testing.T) {
			t.Parallel()
			log := filepath.Join(t.TempDir(), "invocations")
			logging := withLog(t, program, log)
			runOnRecordedData(t, release, logging, commands)
			if formatOf(t, release) >= 3 {
				runWithServers(t, release, logging, commands)
			}
			wantEveryVerb(t, commands, readText(t, log))
		})
	}
}

// runOnRecordedData plays a release's sessions with its own program, and continues with stepsFile.
func runOnRecordedData(t *testing.T, release, program string, commands commandLine) {
	x := newClusterForWritesBy(t, release, program)
	x.withoutDirectory = true
	for _, file := range []string{writeFile, readFile, goOnFile} {
		x.play(t, filepath.Join(release, file), false)
	}
	today := terminal{cluster: x.cluster, program: x.cluster.Node("node1").Program}
	x.env = []string{
		"TODAY=" + today.program,
		fmt.Sprint("NOW=", recordedAt(t, unpack(t, release)).Unix()),
		fmt.Sprint("FORMAT=", formatOf(t, release)),
		fmt.Sprint("PORT=", cluster.FreePorts(t, 30)),
	}
	runSteps(t, x, stepsFile, commands)
	today.verify(t)
}

func runWithServers(t *testing.T, release, program string, commands commandLine) {
	estate.Need(t, "slapd", "minio", "mailpit")
	env, _ := runServers(t, estate.New(t), estate.New(t), estate.New(t))
	x := newClusterBy(t, release, program, time.Now())
	x.env = append(env, estate.StartSlurm(t).Env...)
	runSteps(t, x, connectedStepsFile, commands)
	x.verify(t)
}

// newClusterBy starts today's agent on the files that a release's program has created, and returns the release's terminal.
func newClusterBy(t *testing.T, release, program string, now time.Time) terminal {
	today := programAt(t, now)
	old := withClock(t, program, now)
	c := cluster.Start(t, cluster.Options{Nodes: 1, Program: today, InitProgram: old})
	copyFiles(t, release, c.Dir)
	return terminal{cluster: c, program: old}
}

// newClusterForWritesBy is newClusterForWrites with newClusterBy.
func newClusterForWritesBy(t *testing.T, release, program string) terminal {
	now := recordedAt(t, unpack(t, release))
	if formatOf(t, release) < 4 {
		return newClusterBy(t, release, program, now)
	}
	x := newClusterBy(t, release, program, inMonthBefore(now))
	x.play(t, filepath.Join(release, earlierFile), false)
	x.program = withClock(t, program, now)
	terminal{cluster: x.cluster, program: programAt(t, now)}.restart()
	return x
}

func runSteps(t *testing.T, x terminal, file string, commands commandLine) {
	functions := readText(t, functionsFile)
	step := regexp.MustCompile(`(?m)^[^#\s].*(\n\t.*)*`)
	for _, script := range step.FindAllString(readText(t, file), -1) {
		if !commands.canRun(script) {
			continue
		}
		shell := x
		shell.env = append(slices.Clone(x.env), "STEP="+functions+script)
		if failure := shell.run(t, `bash -c "$STEP" >&2`); failure != "" {
			t.Errorf("%s\n%s", script, failure[max(0, len(failure)-1000):])
		}
	}
}

func wantEveryVerb(t *testing.T, commands commandLine, log string) {
	ran := commands.commandsIn(log)
	verbs := 0
	for _, command := range slices.Sorted(maps.Keys(commands)) {
		if !commands[command] {
			continue
		}
		verbs++
		if !slices.Contains(ran, command) {
			t.Errorf("%q was not run: add a step to %s", command, stepsFile)
		}
	}
	for _, command := range ran {
		if command == "" {
			t.Fatal("a command was run that discover did not find")
		}
	}
	t.Logf("%d verbs, %d invocations", verbs, len(ran))
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
