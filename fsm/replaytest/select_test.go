package replaytest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"

	"acquired/fsm"
	"acquired/fsm/core/kv"
)

// selectLogs keeps each log that reaches a statement that the logs before it did not. It writes them
// in reverse, so that a second pass drops the logs that later ones have made redundant.
func selectLogs(input, output string) error {
	if testing.CoverMode() == "" {
		return errors.New("-select requires a test binary that was built with -coverpkg")
	}
	candidates, err := readLogs(input)
	if err != nil {
		return err
	}
	// A log of the newest format pins the most, because old formats count no work and audit less.
	slices.SortStableFunc(candidates, func(a, b recordedLog) int { return cmp.Compare(b.Format, a.Format) })
	var selected []recordedLog
	for _, log := range candidates {
		length, err := usefulLength(log)
		if err != nil {
			return err
		}
		if length > 0 {
			log.Entries = log.Entries[:length]
			selected = append(selected, log)
		}
	}
	slices.Reverse(selected)
	return writeLogs(output, selected, zstd.SpeedBestCompression)
}

// usefulLength replays a log, and returns the number of entries up to the last that adds coverage.
func usefulLength(log recordedLog) (length int, err error) {
	machine := fsm.New(kv.NewMemory())
	before := testing.Coverage()
	for i, e := range log.Entries {
		if err := replayEntry(machine, e); err != nil {
			return 0, fmt.Errorf("log %s, entry %d %v: %w", log.Name, e.Index, commandNames(e), err)
		}
		after := testing.Coverage()
		if after > before {
			length = i + 1
		}
		before = after
	}
	return length, nil
}
