package replaytest

import (
	"cmp"
	"errors"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// selectLogs keeps each log that reaches a statement that the logs before it did not. It writes those
// of each format in reverse, so that a second pass drops the logs that later ones have made redundant.
func selectLogs(input, output string) error {
	if testing.CoverMode() == "" {
		return errors.New("-select requires a test binary that was built with -coverpkg")
	}
	candidates, err := readLogs(input)
	if err != nil {
		return err
	}
	var selected []recordedLog
	for _, log := range candidates {
		before := testing.Coverage()
		if err := replay(log); err != nil {
			return err
		}
		if testing.Coverage() > before {
			selected = append(selected, log)
		}
	}
	slices.Reverse(selected)
	slices.SortStableFunc(selected, func(a, b recordedLog) int { return cmp.Compare(b.Format, a.Format) })
	return writeLogs(output, selected, zstd.SpeedBestCompression)
}
