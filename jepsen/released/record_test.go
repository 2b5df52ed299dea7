package released

import (
	"flag"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"acquired/fsm"
	"acquired/fsm/kv"
	"acquired/jepsen/cluster"
)

var record = flag.String("record", "", "the folder of testdata whose answers and data are made anew, by its commit")

// TestRecord makes what a release leaves behind: it runs the sessions with the
// program of that release and keeps what it printed, and its data.
func TestRecord(t *testing.T) {
	if *record == "" {
		t.Skip("nothing to record: -record names a release")
	}
	release := filepath.Join("testdata", *record)
	program := programOf(t, release)
	earlier := withClock(t, clockedRelease(t, release), inMonthBefore(time.Now()))
	c := cluster.Start(t, cluster.Options{Nodes: 1, Program: earlier, Configure: shareFiles})
	node := c.Node("node1")
	copyFiles(t, release, c.Dir)
	terminal{cluster: c, program: earlier}.record(t, filepath.Join(release, earlierFile))
	node.Stop()

	env, stopServers := startServers(t)
	x := terminal{cluster: c, program: program, env: env}
	x.start(node)
	x.record(t, filepath.Join(release, writeFile))
	x.record(t, filepath.Join(release, connectFile))
	x.record(t, filepath.Join(release, readFile))
	x.record(t, filepath.Join(release, connectedFile))
	x.record(t, filepath.Join(release, contextFile))
	node.Stop()
	pack(t, c.Dir, filepath.Join(release, dataFile))
	stopServers()
	if err := holdServerPorts(); err != nil {
		t.Fatal(err)
	}
	x.start(node)
	x.record(t, filepath.Join(release, goOnFile))
	x.record(t, filepath.Join(release, restFile))
	x.record(t, filepath.Join(release, killedFile))
	x.verify(t)
	x.must(t, "{ acquired cluster hash -o json >"+hashFile+"; }")
	node.Kill()
	pack(t, c.Dir, filepath.Join(release, killedDataFile))
	logUnused(t, release)

	other := cluster.Start(t, cluster.Options{Nodes: 1, Program: program})
	x.run(t, "cp journal.jsonl "+other.Dir)
	x.cluster = other
	x.record(t, filepath.Join(release, importFile))
}

// logUnused lists the commands that are not in a release's log, and the tables that are empty in both of its archives.
func logUnused(t *testing.T, release string) {
	t.Helper()
	machine := fsm.New(kv.NewMemory())
	defer machine.Close()
	succeeded := make(map[string]bool)
	var keys []string
	for _, archive := range []string{dataFile, killedDataFile} { // the second log continues the first
		dir := unpackFile(t, filepath.Join(release, archive))
		maps.Copy(succeeded, applyLog(t, machine, filepath.Join(dir, recordedDataDir)))
		keys = slices.AppendSeq(keys, maps.Keys(rowsOf(machine)))
	}
	var commands, tables []string
	for _, domain := range fsm.Domains {
		for _, d := range domain.Commands.Commands {
			if !succeeded[d.Name] {
				commands = append(commands, d.Name)
			}
		}
		for _, prefix := range tablePrefixes(domain.Schema) {
			inTable := func(key string) bool { return strings.HasPrefix(key, prefix) }
			if !slices.ContainsFunc(keys, inTable) {
				tables = append(tables, prefix)
			}
		}
	}
	t.Logf("%d commands are used, and %d are not: %s", len(succeeded), len(commands), commands)
	t.Logf("%d tables and indexes are empty: %q", len(tables), tables)
}

// record writes what the commands of a session answer into its file.
func (x terminal) record(t *testing.T, path string) {
	t.Helper()
	s := readSession(t, path)
	for i := range s {
		s[i].answer = x.run(t, s[i].command)
	}
	s.write(t, path)
}

// pack archives a directory. A replay takes its clock from the files' times, which jepsen/ondate does not set
// back, so no file is dated later than the test's own clock.
func pack(t *testing.T, dir, file string) {
	t.Helper()
	const script = `tar -C "$1" --clamp-mtime --mtime "$3" -c . | gzip -9n >"$2"`
	output, err := exec.Command("sh", "-c", script, "sh", dir, file, time.Now().Format(time.RFC3339)).CombinedOutput()
	if err != nil {
		t.Fatalf("pack %s: %v: %s", dir, err, output)
	}
}
