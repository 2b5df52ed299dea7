package logstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"

	"acquired/server/shared/durable"
	"acquired/server/store/atrest"
)

const (
	defaultCacheBytes = 32 << 20
	cacheEntries      = 8192
	fileMode          = 0o600
	lockTimeout       = 2 * time.Second
)

// Config configures a Store. Only Path is required.
type Config struct {
	// Path is the file of a log of format 1, usually raft.db. Its folder must exist. An empty file is treated
	// as missing.
	Path string

	// Folder holds the log from format 2 on. If there is no log, it is created, readable only by its owner. If
	// Folder is empty, the log stays in Path.
	Folder string

	// Move moves a log from Path to Folder. Older releases cannot use it there.
	Move bool

	// Key, from server.ParseDiskKey, encrypts the data of the entries. Existing entries must use this key, and
	// the log must be in Folder. Nil disables encryption.
	Key *atrest.Key

	// CacheBytes limits the data of the recent entries that are cached in memory. Zero means 32 MiB. The cache
	// never holds more than 8192 entries.
	CacheBytes int

	// Fatal must stop the process, and must not return. It is called with the first storage error, and again
	// with the same error on each later use of the store, possibly concurrently. If Fatal is nil, the store
	// panics with the error.
	Fatal func(error)

	// Now is the clock for timing writes. Nil means time.Now.
	Now func() time.Time

	// ObserveWrite, if set, is called after each successful write with its duration, the number of entries
	// stored and their bytes of data. Both counts are zero for deletions and for the term and the vote. It must
	// be quick, and StoreLogsAsync calls it from another goroutine.
	ObserveWrite func(d time.Duration, entries, bytes int)

	// BeforeSync, if set, lets a test delay or fail the sync of a log file. The file's content from the offset
	// on is not yet durable.
	BeforeSync func(file string, offset int64) error
}

// Store is the log and the stable store of one node. It is safe for concurrent use.
type Store struct {
	path         string
	values       *raftboltdb.BoltStore
	log          entryLog // the same as values for a log of format 1
	cache        *cache
	fatal        func(error)
	now          func() time.Time
	observeWrite func(d time.Duration, entries, bytes int)

	// writeLock is held during a write. It ensures that no write succeeds after another has failed, and that
	// began describes a single write.
	writeLock chan struct{}
	began     atomic.Pointer[time.Time]     // start of the write in progress, or nil
	unsynced  atomic.Pointer[unsyncedWrite] // nil unless that write is from StoreLogsAsync

	failure atomic.Pointer[error] // the first storage error

	writes, entries, bytes atomic.Uint64
}

var (
	_ raft.LogStore          = (*Store)(nil)
	_ raft.MonotonicLogStore = (*Store)(nil)
	_ raft.StableStore       = (*Store)(nil)
)

// Open opens or creates the store. It checks the files first. If one is corrupt or in use by another process,
// Open returns an error and leaves it unchanged.
func Open(c Config) (*Store, error) {
	if c.Path == "" {
		return nil, errors.New("open log store: path is empty")
	}
	if c.CacheBytes < 0 {
		return nil, fmt.Errorf("open log store %s: the cache size is %d bytes, but must not be negative", c.Path, c.CacheBytes)
	}
	folder, err := prepareFolder(c)
	if err != nil {
		return nil, fmt.Errorf("open log store %s: %w", c.Path, err)
	}
	if folder == "" && c.Key != nil {
		return nil, fmt.Errorf("open log store %s: a log of format 1 cannot be encrypted", c.Path)
	}
	path := cmp.Or(folder, c.Path)
	values, log, err := openLog(c, folder)
	if err != nil {
		return nil, fmt.Errorf("open log store %s: %w", path, err)
	}
	if files, ok := log.(*segments); ok {
		files.beforeSync = c.BeforeSync
	}
	s := &Store{
		path:         path,
		writeLock:    make(chan struct{}, 1),
		values:       values,
		log:          log,
		cache:        newCache(cmp.Or(c.CacheBytes, defaultCacheBytes), cacheEntries),
		fatal:        c.Fatal,
		now:          c.Now,
		observeWrite: c.ObserveWrite,
	}
	if s.fatal == nil {
		s.fatal = func(err error) { panic(err) }
	}
	if s.now == nil {
		s.now = time.Now
	}
	if s.observeWrite == nil {
		s.observeWrite = func(time.Duration, int, int) {}
	}
	return s, nil
}

// openFile checks and opens a bbolt file, or creates it.
func openFile(path string) (*raftboltdb.BoltStore, error) {
	isNew, err := absentOrEmpty(path)
	if err != nil {
		return nil, err
	}
	if !isNew {
		if err := checkFile(path); err != nil {
			return nil, explainBoltError(err)
		}
	}
	var bolt *raftboltdb.BoltStore
	err = guard(func() (err error) {
		bolt, err = raftboltdb.New(boltOptions(path))
		return err
	})
	if err != nil {
		return nil, explainBoltError(err)
	}
	// A process that was killed may have left a transaction, or the file's name, unsynced.
	if err := errors.Join(bolt.Sync(), durable.SyncFolder(filepath.Dir(path))); err != nil {
		return nil, errors.Join(err, bolt.Close())
	}
	return bolt, nil
}

// boltOptions returns the options for a bbolt file. It disables none of the syncs of data.
func boltOptions(path string) raftboltdb.Options {
	return raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			Timeout: lockTimeout,
			// Writing the free list on every append gets slower as the list grows. Without it, Open scans the
			// file for free pages, which is bounded because snapshots keep the log short.
			NoFreelistSync: true,
			// The array type searches the list from its beginning for each page.
			FreelistType: bbolt.FreelistMapType,
		},
		// This time format is also used by Raft's transport and by every later raft-boltdb.
		MsgpackUseNewTimeFormat: true,
	}
}

func absentOrEmpty(path string) (bool, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	if !info.Mode().IsRegular() {
		return false, errors.New("the path is not a regular file")
	}
	return info.Size() == 0, nil
}

// explainBoltError replaces or wraps bbolt's terse errors with clearer ones.
func explainBoltError(err error) error {
	switch {
	case errors.Is(err, bbolterrors.ErrTimeout):
		return fmt.Errorf("another process has locked the file (waited %s)", lockTimeout)
	case errors.Is(err, bbolterrors.ErrInvalid), errors.Is(err, bbolterrors.ErrChecksum), errors.Is(err, bbolterrors.ErrVersionMismatch):
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

// Close waits for operations in progress and closes the files. Later calls that need the files return an error,
// which is not fatal.
func (s *Store) Close() error {
	defer s.lockWrites()()
	if err := errors.Join(s.log.Close(), s.values.Close()); err != nil {
		return fmt.Errorf("close log store %s: %w", s.path, err)
	}
	return nil
}
