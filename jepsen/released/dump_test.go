package released

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// The files of an archive of dumps.
const (
	rulesFile     = "rules.session.gz" // the rules and the access that a load must give
	questionsFile = "questions.jsonl"  // the checks of access
)

var dumpCommands = map[string]string{"dump.yaml": "acquired acl dump", "dump.json": "acquired acl dump -o json"}

// TestDumpIsLoaded loads each release's dumps of its own cluster.
func TestDumpIsLoaded(t *testing.T) {
	eachRelease(t, func(t *testing.T, release string) { testDumps(t, filepath.Join(release, dumpFile)) })
}

// TestDumpWithPlaceholdersIsLoaded loads the dumps that older command lines made of a cluster of format 9.
// They have annotations in place of the rules that those command lines did not know. The recorded rules are
// those that format 9 loaded from them.
func TestDumpWithPlaceholdersIsLoaded(t *testing.T) {
	const lastFormatWithPlaceholders = 6
	for _, release := range releases(t)[:lastFormatWithPlaceholders] {
		t.Run(filepath.Base(release), func(t *testing.T) {
			t.Parallel()
			testDumps(t, filepath.Join(release, "dump-of-format9.tar.gz"))
		})
	}
}

func testDumps(t *testing.T, archive string) {
	recorded := unpackFile(t, archive)
	for dump := range dumpCommands {
		t.Run(dump, func(t *testing.T) {
			x := startCluster(t, programAt(t, packedAt(t, recorded)))
			copyFile(t, filepath.Join(recorded, dump), x.cluster.Dir)
			copyFile(t, filepath.Join(recorded, questionsFile), x.cluster.Dir)
			x.must(t, "acquired acl load "+dump+" --replace --yes")
			x.play(t, filepath.Join(recorded, rulesFile), true)
			if loaded := x.run(t, "acquired acl dump"); strings.Contains(loaded, "-of-format-") {
				t.Errorf("a placeholder was loaded as text:\n%s", loaded)
			}
		})
	}
}

// recordDumps records dumpFile.
func recordDumps(t *testing.T, program, archive string) {
	x := startCluster(t, program)
	copyFiles(t, x.cluster.Dir)
	for _, e := range readSession(t, filepath.Join(sessionsDir, "rules.session")) {
		x.must(t, e.command)
	}
	for dump, command := range dumpCommands {
		x.save(t, dump, command)
	}
	packDumps(t, x, archive)
}

// packDumps archives the dumps in a cluster's directory, with the cluster's rules and the access that they give.
func packDumps(t *testing.T, x terminal, archive string) {
	writeQuestions(t, x)
	x.recordReads(t, rulesFile, "acquired acl dump -o json", "acquired acl check --batch "+questionsFile)
	dir := t.TempDir()
	for _, file := range append(slices.Sorted(maps.Keys(dumpCommands)), questionsFile, rulesFile) {
		copyFile(t, x.path(file), dir)
	}
	pack(t, dir, archive, time.Now())
}

// writeQuestions writes a check for each of some principals, each operation of a clause, and each node.
func writeQuestions(t *testing.T, x terminal) {
	var dump struct {
		Nodes map[string]struct {
			Clauses []struct{ Allow json.RawMessage }
		}
	}
	x.decode(t, "acquired acl dump -o json", &dump)
	operations := make(map[string]bool)
	for _, node := range dump.Nodes {
		for _, clause := range node.Clauses {
			operations[strings.Trim(string(clause.Allow), "[]\" \n")] = true
		}
	}
	var questions strings.Builder
	for _, principal := range []string{"/user/ada", "/user/guest", "/user/physics/paul", "/workload/scheduler"} {
		for _, operation := range slices.Sorted(maps.Keys(operations)) {
			for _, path := range slices.Sorted(maps.Keys(dump.Nodes)) {
				if path != "/" {
					path = strings.TrimSuffix(path, "/")
				}
				fmt.Fprintf(&questions, `{"principal":%q,"operation":%q,"path":%q}`+"\n", principal, operation, path)
			}
		}
	}
	if err := os.WriteFile(x.path(questionsFile), []byte(questions.String()), 0o600); err != nil {
		t.Fatal(err)
	}
}
