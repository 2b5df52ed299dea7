package store

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/klauspost/compress/zstd"

	"acquired/fsm"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/store/snapshotfile"
)

var pointHistories = flag.Int("histories", 24, "how many histories TestRestorePoints uses, up to all that the last release recorded")

// recordedHistories are the last release's logs of all domains, including its random histories.
const recordedHistories = "../../fsm/replaytest/testdata/01211b33.jsonl.zst"

type recordedHistory struct {
	Name    string
	Entries []struct {
		Index uint64
		Data  []byte
	}
}

func readHistories(t *testing.T, count int) []recordedHistory {
	compressed, err := os.ReadFile(recordedHistories)
	mustSucceed(t, err)
	decoder, err := zstd.NewReader(nil)
	mustSucceed(t, err)
	defer decoder.Close()
	content, err := decoder.DecodeAll(compressed, nil)
	mustSucceed(t, err)
	lines := slices.Collect(bytes.Lines(content))
	histories := make([]recordedHistory, min(count, len(lines)))
	for i := range histories { // the file is sorted by domain
		mustSucceed(t, json.Unmarshal(lines[i*len(lines)/len(histories)], &histories[i]))
	}
	return histories
}

// play returns the history as a Raft log in which one entry upgrades to today's format, and the position
// of a running node after each index.
func (h recordedHistory) play(t *testing.T, upgradeAt int) (log []*raft.Log, live []fsm.Position) {
	machine := fsm.New(kv.NewMemory())
	live = []fsm.Position{{}}
	for i, recorded := range h.Entries {
		for index := uint64(len(live)); index < recorded.Index; index++ {
			log = append(log, &raft.Log{Index: index, Term: 1, Type: raft.LogNoop})
			live = append(live, machine.Position())
		}
		entry, err := fsm.DecodeEntry(recorded.Data)
		mustSucceed(t, err)
		if i == upgradeAt {
			entry.Commands = append(entry.Commands, SystemCommand(system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: system.Format}))
		}
		log = append(log, commandEntry(t, recorded.Index, entry))
		machine.Apply(recorded.Index, 1, log[len(log)-1].Data)
		live = append(live, machine.Position())
	}
	return log, live
}

// TestRestorePoints picks the backup, the node's flushed state, the start of its log, its commit mark and
// the target at random. The result must be the state that a running node had, or a refusal with a reason.
func TestRestorePoints(t *testing.T) {
	if testing.Short() {
		t.Skip("it writes many data directories")
	}
	var saved, acrossUpgrade, refused int
	for seed, history := range readHistories(t, *pointHistories) {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		between := func(low, high uint64) uint64 { return low + random.Uint64N(high-low+1) }
		t.Run(history.Name, func(t *testing.T) {
			log, live := history.play(t, random.IntN(len(history.Entries)))
			oldest, last := history.Entries[0].Index, uint64(len(log))
			backedUp := live[between(oldest, (oldest+last)/2)].Index
			backup := backupAt(t, log[:backedUp])
			disk := stoppedNode{log: log, committed: between(max(backedUp, last-last/8), last)}
			disk.flushed = live[between(oldest, disk.committed)].Index
			disk.first = between(1, min(disk.flushed+1, backedUp+2))
			dir := disk.write(t)

			for range 4 {
				target := between(max(oldest, backedUp-1), last)
				point := RestorePoint{Index: target, Backup: bytes.NewReader(backup)}
				isCommitted := target <= disk.committed
				if random.IntN(3) == 0 {
					before := live[target].Time + random.Int64N(2)
					point.Index, point.Before = 0, time.Unix(0, before)
					for target = last; live[target].Time >= before; {
						target--
					}
					isCommitted = target < disk.committed
				}
				var refusal string
				switch {
				case target < backedUp:
					refusal = "use an earlier backup"
				case disk.first > backedUp+1:
					refusal = "gap"
				case !isCommitted:
					refusal = "committed log ends"
				}
				got, err := savePoint(t, dir, &point)
				what := fmt.Sprintf("backup at %d, state at %d, log from %d, committed to %d, target %d", backedUp, disk.flushed, disk.first, disk.committed, target)
				if refusal != "" {
					wantRefusal(t, what, err, refusal)
					refused++
					continue
				}
				want := live[target]
				if err != nil || got.Index != want.Index || got.Hash != want.Hash.String() || got.StateFormat != want.Format || got.LastWriteUnixNanos != want.Time {
					t.Fatalf("%s: got %+v, %v; want %+v", what, got, err, want)
				}
				saved++
				if want.Format > live[backedUp].Format {
					acrossUpgrade++
				}
			}
		})
	}
	t.Logf("%d states saved, %d of them across an upgrade; %d refusals", saved, acrossUpgrade, refused)
	if acrossUpgrade == 0 || refused == 0 {
		t.Error("the histories lack an upgrade or a refusal")
	}
}

// TestRestorePointRefusesAClone uses a backup with the same name, indexes and terms, in which one amount differs.
func TestRestorePointRefusesAClone(t *testing.T) {
	log := transferLog(t, 20)
	cloned := slices.Clone(log[:10])
	cloned[9] = transferEntry(t, 10, "2")
	backup := backupAt(t, cloned)
	for _, flushed := range []uint64{5, 10, 12, 18} {
		dir := stoppedNode{log: log, first: 1, flushed: flushed, committed: 20}.write(t)
		_, err := savePoint(t, dir, &RestorePoint{Index: 15, Backup: bytes.NewReader(backup)})
		wantRefusal(t, fmt.Sprint("state at ", flushed), err, "another site")
	}
}

func TestRestorePointBeforeABadEntry(t *testing.T) {
	log := transferLog(t, 20)
	want, err := snapshotfile.Inspect(bytes.NewReader(backupAt(t, log[:17])))
	mustSucceed(t, err)
	log[17].Data[0]++ // its version
	dir := stoppedNode{log: log, first: 6, flushed: 10, committed: 20}.write(t)

	_, err = savePoint(t, dir, nil)
	wantRefusal(t, "the whole log", err, "--until 17 saves the state before it")
	_, err = savePoint(t, dir, &RestorePoint{Index: 9})
	wantRefusal(t, "before the state on disk", err, "--from")
	for _, point := range []RestorePoint{{Index: 17}, {Index: 17, Backup: bytes.NewReader(backupAt(t, log[:5]))}} {
		got, err := savePoint(t, dir, &point)
		if err != nil || got.Hash != want.Hash {
			t.Errorf("got the hash %s, %v; want %s", got.Hash, err, want.Hash)
		}
	}
}

func savePoint(t *testing.T, dir string, point *RestorePoint) (snapshotfile.Manifest, error) {
	var snapshot bytes.Buffer
	if _, err := SnapshotDataDir(t.Context(), dir, t.TempDir(), "test", nil, point, &snapshot); err != nil {
		if snapshot.Len() > 0 {
			t.Errorf("%d bytes were written before: %v", snapshot.Len(), err)
		}
		return snapshotfile.Manifest{}, err
	}
	extracted := filepath.Join(t.TempDir(), "state")
	manifest, err := snapshotfile.Extract(&snapshot, extracted)
	mustSucceed(t, err)
	mustSucceed(t, tryState(t.Context(), extracted, nil, manifest, nil)) // as a restore does
	return manifest, nil
}

func wantRefusal(t *testing.T, what string, err error, reason string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), reason) {
		t.Errorf("%s: got %v, want a refusal with %q", what, err, reason)
	}
}
