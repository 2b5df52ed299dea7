package logstore

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// slowStore is a store whose first sync waits for the test.
type slowStore struct {
	*Store
	// result ends that sync.
	result chan error
	fatal  chan error
	// file is where the unsynced entries are.
	file string
}

// withUnsyncedEntries runs a test while entries 5 and 6 are being synced.
func withUnsyncedEntries(t *testing.T, test func(*testing.T, *slowStore)) {
	synctest.Test(t, func(t *testing.T) {
		s := &slowStore{result: make(chan error), fatal: make(chan error, 8)}
		path := tempPath(t)
		s.Store = openConfig(t, Config{
			Path: path, Folder: folderOf(path), Key: testKey,
			Fatal: func(err error) {
				s.fatal <- err
				runtime.Goexit()
			},
			BeforeSync: func(file string, offset int64) error {
				if offset > 0 {
					return nil
				}
				s.file = file
				return <-s.result
			},
		})
		defer close(s.result)
		if err := s.StoreLogsAsync(entries(5, 6, 1, 100)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		test(t, s)
	})
}

func TestUnsyncedEntriesAreReadable(t *testing.T) {
	withUnsyncedEntries(t, func(t *testing.T, s *slowStore) {
		wantLog(t, s.Store, entry(6, 1, 100))
		s.WaitSynced(4)
		if got := s.Synced(6); got != 4 {
			t.Errorf("Synced(6) = %d during the sync, want 4", got)
		}
		s.result <- nil
		s.WaitSynced(6)
		if got := s.Synced(6); got != 6 {
			t.Errorf("Synced(6) = %d after the sync", got)
		}
	})
}

func TestEverythingWaitsForTheBackgroundSync(t *testing.T) {
	for name, operation := range map[string]func(*Store) error{
		"append":       func(s *Store) error { return s.StoreLog(entry(7, 1, 10)) },
		"async append": func(s *Store) error { return s.StoreLogsAsync(entries(7, 7, 1, 10)) },
		"delete":       func(s *Store) error { return s.DeleteRange(6, 6) },
		"term":         func(s *Store) error { return s.SetUint64([]byte("CurrentTerm"), 2) },
		"vote":         func(s *Store) error { return s.Set([]byte("LastVoteCand"), []byte("node2")) },
		"close":        (*Store).Close,
		"wait":         func(s *Store) error { s.WaitSynced(5); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			withUnsyncedEntries(t, func(t *testing.T, s *slowStore) {
				returned := make(chan error, 1)
				go func() { returned <- operation(s.Store) }()
				synctest.Wait()
				if len(returned) > 0 {
					t.Error("it returned before the sync")
				}
				s.result <- nil
				if err := <-returned; err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestFailedBackgroundSyncIsFatal(t *testing.T) {
	withUnsyncedEntries(t, func(t *testing.T, s *slowStore) {
		go func() {
			s.WaitSynced(6)
			t.Error("WaitSynced returned although the sync failed")
		}()
		failure := errors.New("input/output error")
		s.result <- failure
		synctest.Wait()
		if len(s.fatal) == 0 || !errors.Is(<-s.fatal, failure) {
			t.Error("Fatal did not get the error")
		}
		if got := s.Synced(6); got != 4 {
			t.Errorf("Synced(6) = %d, want 4", got)
		}
	})
}

func TestStalledBackgroundSyncIsNoticed(t *testing.T) {
	withUnsyncedEntries(t, func(t *testing.T, s *slowStore) {
		if got := s.Stalled(time.Now().Add(time.Minute)); got != time.Minute {
			t.Errorf("Stalled = %s, want a minute", got)
		}
	})
}

// A file that is recorded as the newest must have a frame, or the log counts as damaged.
func TestPowerCutDuringTheFirstSyncOfAFile(t *testing.T) {
	withUnsyncedEntries(t, func(t *testing.T, s *slowStore) {
		path := tempPath(t)
		if err := os.CopyFS(folderOf(path), os.DirFS(filepath.Dir(s.file))); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(folderOf(path), filepath.Base(s.file)), make([]byte, minSegmentSize), fileMode); err != nil {
			t.Fatal(err)
		}
		wantNoLog(t, open(t, path), 5)
	})
}
