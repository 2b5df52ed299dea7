package backup

import (
	"errors"
	"slices"
	"strings"

	"acquired/proto/fault"
)

// This file retries a snapshot on other nodes when a node lacks the disk space for it.

// LowDiskNode returns the node that had no space for a snapshot, or "" if err is not such a refusal.
func LowDiskNode(err error) string {
	refusal, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		return ""
	}
	return refusal.Details["low_disk"]
}

// TryEachNode repeats save while nodes refuse it for lack of space, which they do before they send any data.
// The client opens each new stream at the next node, so a second refusal by one node means that all were tried.
func TryEachNode(save func() error) error {
	var full []string
	for {
		err := save()
		node := LowDiskNode(err)
		if node == "" {
			return err
		}
		if !slices.Contains(full, node) {
			full = append(full, node)
			continue
		}
		if len(full) == 1 {
			return err
		}
		slices.Sort(full)
		return fault.In("the disks of "+strings.Join(full, ", ")+" are too full", err)
	}
}
