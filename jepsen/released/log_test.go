package released

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/server/store/engine"
	"acquired/server/store/logstore"
)

// recordedDataDir is the data directory of the only node in a recorded cluster.
const recordedDataDir = "node1/data"

// TestLogGivesState applies the whole log of a release to an empty state, which must then have the
// rows that the release stored. After a crash, today's program may have to apply any of these entries.
func TestLogGivesState(t *testing.T) {
	eachRelease(t, func(t *testing.T, release string) {
		dataDir := filepath.Join(unpack(t, release), recordedDataDir)
		stored := openState(t, dataDir)
		replayed := fsm.New(kv.NewMemory())
		defer replayed.Close()
		applyLog(t, replayed, dataDir)
		if got, want := replayed.Position().Format, formatOf(t, release); got != want {
			t.Errorf("the log ends at format %d, want %d", got, want)
		}
		if diff := cmp.Diff(rowsOf(stored), rowsOf(replayed)); diff != "" {
			t.Errorf("the rows differ (-stored +replayed):\n%.10000s", diff)
		}
	})
}

// billingInTail are commands that the log tail of a killed release must have.
var billingInTail = []string{
	"allocation.grant", "usage.allow", "usage.correct_price", "usage.credit", "usage.pay_debts", "usage.reassign",
	"usage.settle", "usage.submit", "usage.undo_import", "usage.void", "usage.write_off",
}

// TestLogTailGivesHash checks that a killed release left billing commands that its state on disk
// lacks, and that applying them gives the hash that it had in memory.
func TestLogTailGivesHash(t *testing.T) {
	eachReleaseWith(t, killedDataFile, func(t *testing.T, release string) {
		dir := unpackFile(t, filepath.Join(release, killedDataFile))
		dataDir := filepath.Join(dir, recordedDataDir)
		machine := openState(t, dataDir)
		onDisk := machine.Index()
		index, want := recordedHash(t, filepath.Join(dir, hashFile))
		if onDisk == 0 || onDisk >= index {
			t.Fatalf("the state on disk is at index %d, want it to have a part of the %d entries", onDisk, index)
		}
		t.Logf("the tail has the entries %d to %d", onDisk+1, index)

		succeeded := applyLog(t, machine, dataDir)
		for _, name := range billingInTail {
			if !succeeded[name] {
				t.Errorf("no %s succeeded in the tail", name)
			}
		}
		got, _ := machine.HashAt(index)
		if got.String() != want {
			t.Errorf("the hash at index %d: got %s, want %s", index, got, want)
		}
	})
}

// TestKilledDataOpens starts today's agent on the data that a release left after SIGKILL.
func TestKilledDataOpens(t *testing.T) {
	eachReleaseWith(t, killedDataFile, func(t *testing.T, release string) {
		if isOnlyOpened(t, release) {
			t.Skip("TestLogTailGivesHash opens the same data, and make check-full runs this")
		}
		dir := unpackFile(t, filepath.Join(release, killedDataFile))
		x := terminalAt(t, dir, shortlyAfter(t, filepath.Join(dir, hashFile)))
		x.start(x.node())
		if isServed(t, release) {
			x.play(t, filepath.Join(release, killedFile), true)
			x.verify(t)
		}
		x.must(t, "acquired cluster upgrade")
		x.play(t, filepath.Join(release, killedFile), true)
		x.verify(t)
	})
}

// recordedHash reads a file with the answer of `cluster hash`.
func recordedHash(t *testing.T, file string) (index uint64, hash string) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var answer struct {
		Nodes []struct {
			Index uint64
			Hash  string
		}
	}
	if err := json.Unmarshal(b, &answer); err != nil || len(answer.Nodes) != 1 {
		t.Fatalf("%s: got %s and %v, want the hash of one node", file, b, err)
	}
	return answer.Nodes[0].Index, answer.Nodes[0].Hash
}

// openState opens the state of a node that is not running, until the test ends.
func openState(t *testing.T, dataDir string) *fsm.Machine {
	t.Helper()
	current, err := os.ReadFile(filepath.Join(dataDir, "state", "CURRENT"))
	if err != nil {
		t.Fatal(err)
	}
	state, err := engine.Open(engine.Config{Dir: filepath.Join(dataDir, "state", strings.TrimSpace(string(current)), "db")})
	if err != nil {
		t.Fatal(err)
	}
	machine := fsm.New(state)
	t.Cleanup(func() {
		machine.Close()
		state.Close()
	})
	return machine
}

// applyLog applies the entries of a node's log that the machine does not hold yet, and returns the
// names of the commands that succeeded in them.
func applyLog(t *testing.T, machine *fsm.Machine, dataDir string) map[string]bool {
	t.Helper()
	succeeded := make(map[string]bool)
	for _, entry := range readLog(t, dataDir) {
		for _, result := range machine.Apply(entry.Index, entry.Term, entry.Data) {
			if result.Err == nil {
				succeeded[result.Command] = true
			}
		}
	}
	return succeeded
}

// readLog returns the entries for the state machine from a log, which must begin at index 1.
func readLog(t *testing.T, dataDir string) (entries []raft.Log) {
	t.Helper()
	store, err := logstore.Open(logstore.Config{Path: filepath.Join(dataDir, "raft.db"), Folder: filepath.Join(dataDir, "log")})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	last, err := store.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	for index := uint64(1); index <= last; index++ {
		var entry raft.Log
		if err := store.GetLog(index, &entry); err != nil {
			t.Fatalf("log entry %d: %v", index, err)
		}
		if entry.Type == raft.LogCommand {
			entries = append(entries, entry)
		}
	}
	return entries
}

// rowsOf returns the rows of all tables and indexes, encoded, by their keys.
func rowsOf(machine *fsm.Machine) map[string]string {
	view := machine.View(command.Caller{})
	defer view.Close()
	rows := make(map[string]string)
	for key, value := range view.Dump() {
		rows[string(key)] = string(value)
	}
	return rows
}
