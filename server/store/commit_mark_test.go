package store

import (
	"errors"
	"log/slog"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"acquired/server/store/datadir"
	"acquired/server/store/logstore"
	"acquired/server/transport/call"
)

// withStore opens a data directory, and closes it after use.
func withStore(t *testing.T, dir string, use func(*Store)) error {
	config := Config{Node: "node1", Cluster: "test", DataDir: dir, Limits: DefaultLimits(Limits{}), Clock: time.Now, Fatal: func(error) {}}
	s := New(config, call.Lifetime{Log: slog.New(slog.DiscardHandler), Life: t.Context(), Running: new(sync.WaitGroup)})
	err := s.Open(t.Context())
	if err == nil {
		use(s)
	}
	s.StopProposing()
	return errors.Join(err, s.CloseStorage())
}

// storeTerms writes a log whose entries have these terms.
func storeTerms(t *testing.T, s *Store, terms ...uint64) {
	for i, term := range terms {
		entry := &raft.Log{Index: uint64(i + 1), Term: term, Type: raft.LogNoop}
		if err := errors.Join(s.logs.SetUint64(currentTerm, term), s.logs.StoreLog(entry)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCommitMarkAfterARestart(t *testing.T) {
	tests := map[string]struct {
		change  func(s *Store) error
		want    entryID
		wantErr error
	}{
		"Raft repeats an entry": {
			change: func(s *Store) error { s.markCommitted(entryID{2, 2}); return nil },
			want:   entryID{3, 2},
		},
		"the mark is torn": {
			change: func(s *Store) error { _, err := s.committed.file.WriteAt([]byte{9}, 7); return err },
		},
		"the log was deleted": {
			change: func(s *Store) error {
				return errors.Join(os.RemoveAll(s.data.Join(datadir.LogFolder)), os.RemoveAll(s.data.Join(datadir.OldLogFile)))
			},
		},
		"the log has lost its end": {
			change:  func(s *Store) error { return s.logs.DeleteRange(3, 4) },
			wantErr: logstore.ErrDamaged,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			var changed error
			err := withStore(t, dir, func(s *Store) {
				storeTerms(t, s, 1, 2, 2, 2)
				s.markCommitted(entryID{3, 2})
				changed = test.change(s)
			})
			if err := errors.Join(err, changed); err != nil {
				t.Fatal(err)
			}
			var got entryID
			err = withStore(t, dir, func(s *Store) { got = s.committed.load() })
			if got != test.want || !errors.Is(err, test.wantErr) {
				t.Errorf("got the mark %v and the error %v, want %v and %v", got, err, test.want, test.wantErr)
			}
		})
	}
}

func TestContradictsCommitted(t *testing.T) {
	err := withStore(t, t.TempDir(), func(s *Store) {
		storeTerms(t, s, 1, 2, 2, 4, 4)
		if err := s.logs.DeleteRange(1, 1); err != nil {
			t.Fatal(err)
		}
		mark := entryID{4, 4}
		for theirs, want := range map[entryID]bool{
			{0, 0}: false,
			{1, 1}: false, {1, 5}: true, // compacted
			{3, 2}: false, {3, 3}: true,
			{4, 4}: false, {4, 3}: true, {4, 5}: true,
			{5, 5}: false, // not committed, so it may be overwritten
			{9, 4}: false, {9, 3}: true,
		} {
			if got := s.contradictsCommitted(mark, theirs); got != want {
				t.Errorf("entry %v: got %t, want %t", theirs, got, want)
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}
