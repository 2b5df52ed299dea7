package store

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"acquired/server/store/datadir"
)

func TestSkipSnapshotted(t *testing.T) {
	snapshot := datadir.SnapshotRecord{Index: 10, Term: 3}
	for _, test := range []struct {
		name                           string
		previous, previousTerm, commit uint64
		terms                          []uint64 // of the entries
		want                           string
	}{
		{"after the snapshot", 11, 3, 11, []uint64{3}, "11/3 [12]"},
		{"at the snapshot", 10, 3, 0, []uint64{3, 4}, "0/0 [11 12]"},
		{"at the snapshot, in another term", 10, 4, 10, []uint64{4}, "10/4 [11]"},
		{"across the snapshot", 8, 2, 0, []uint64{2, 3, 4}, "0/0 [11]"},
		{"across the snapshot, in another term", 8, 2, 11, []uint64{2, 2, 4}, "8/2 [9 10 11]"},
		{"up to the snapshot", 8, 2, 0, []uint64{2, 3}, "0/0 []"},
		{"inside the snapshot", 7, 2, 10, []uint64{2, 3}, "0/0 []"},
		{"inside the snapshot, not committed", 7, 2, 8, []uint64{2, 3}, "7/2 [8 9]"},
		{"inside the snapshot, in a later term", 7, 2, 10, []uint64{2, 4}, "7/2 [8 9]"},
	} {
		request := &raft.AppendEntriesRequest{PrevLogEntry: test.previous, PrevLogTerm: test.previousTerm}
		for i, term := range test.terms {
			request.Entries = append(request.Entries, &raft.Log{Index: test.previous + 1 + uint64(i), Term: term})
		}
		skipSnapshotted(request, test.commit, snapshot)
		var indexes []uint64
		for _, entry := range request.Entries {
			indexes = append(indexes, entry.Index)
		}
		if got := fmt.Sprintf("%d/%d %v", request.PrevLogEntry, request.PrevLogTerm, indexes); got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}
