package replaytest

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/fsm"
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

var logFiles = flag.String("logs", "testdata/*.jsonl.zst", "pattern of the files to replay")

// readAllLogs returns the logs of all files. Each name starts with that of its file.
var readAllLogs = sync.OnceValues(func() (all []recordedLog, err error) {
	paths, err := filepath.Glob(*logFiles)
	if err != nil {
		return nil, err
	}
	for _, path := range paths {
		logs, err := readLogs(path)
		if err != nil {
			return nil, err
		}
		if err := readAuditHeads(path, logs); err != nil {
			return nil, err
		}
		for _, log := range logs {
			log.Name = strings.TrimSuffix(filepath.Base(path), ".jsonl.zst") + "/" + log.Name
			all = append(all, log)
		}
	}
	return all, nil
})

func allLogs(t *testing.T) []recordedLog {
	t.Helper()
	if testing.Short() {
		t.Skip("the logs take a minute")
	}
	logs, err := readAllLogs()
	if err != nil {
		t.Fatal(err)
	}
	if len(logs) == 0 {
		t.Fatalf("no logs in %s", *logFiles)
	}
	return logs
}

// TestReplay protects clusters that run two releases, and nodes that replay their log after an upgrade.
// If it fails, put the change behind a format check.
func TestReplay(t *testing.T) {
	for _, log := range allLogs(t) {
		t.Run(log.Name, func(t *testing.T) {
			t.Parallel()
			if err := replay(log); err != nil {
				t.Error(err)
			}
		})
	}
}

// replay applies a log to an empty state, and returns the first difference from the recording.
func replay(log recordedLog) error {
	machine := fsm.New(kv.NewMemory())
	for _, want := range log.Entries {
		format := machine.Position().Format
		if err := replayEntry(machine, want); err != nil {
			return fmt.Errorf("log %s, entry %d %v at format %d: %w", log.Name, want.Index, commandNames(want), format, err)
		}
	}
	if got := auditHeadOf(machine); log.auditHead != "" && got != log.auditHead {
		return fmt.Errorf("log %s: got an audit log with the length and hash %s, want %s", log.Name, got, log.auditHead)
	}
	return nil
}

func commandNames(e entry) (names []string) {
	for _, r := range e.Results {
		names = append(names, r.Command)
	}
	return slices.Compact(names)
}

func replayEntry(machine *fsm.Machine, want entry) error {
	got, err := apply(machine, want.Index, want.Data)
	if err != nil {
		return err
	}
	if len(got.Results) != len(want.Results) {
		return fmt.Errorf("got %d results, want %d", len(got.Results), len(want.Results))
	}
	for i := range want.Results {
		if err := compareResults(machine, got.Results[i], want.Results[i]); err != nil {
			return fmt.Errorf("command %d: %w", i+1, err)
		}
	}
	if got.Hash != want.Hash {
		return fmt.Errorf("got state hash %s, want %s", got.Hash, want.Hash)
	}
	return nil
}

func compareResults(machine *fsm.Machine, got, want result) error {
	switch {
	case !sameRefusal(got.Refusal, want.Refusal):
		return fmt.Errorf("got refusal %#v, want %#v", got.Refusal, want.Refusal)
	case !bytes.Equal(got.Response, want.Response):
		return responseDifference(machine, got, want)
	case got.Work != want.Work:
		return fmt.Errorf("got %d units of work, want %d", got.Work, want.Work)
	case got.Index != want.Index:
		return fmt.Errorf("got the answer of entry %d, want that of entry %d", got.Index, want.Index)
	}
	return nil
}

func sameRefusal(a, b *fault.Fault) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Kind == b.Kind && a.Message == b.Message && maps.Equal(a.Details, b.Details)
}

func responseDifference(machine *fsm.Machine, got, want result) error {
	definition, _ := machine.Command(want.Command)
	gotResponse, err := definition.DecodeAnswer(got.Response)
	if err != nil {
		return fmt.Errorf("decode the response: %w", err)
	}
	wantResponse, err := definition.DecodeAnswer(want.Response)
	if err != nil {
		return fmt.Errorf("decode the recorded response: %w", err)
	}
	return fmt.Errorf("the response differs (-want +got):\n%s", cmp.Diff(wantResponse, gotResponse, protocmp.Transform()))
}
