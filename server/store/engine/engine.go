// Package engine keeps the state of a node on disk: it is a kv.Engine on Pebble.
//
// Pebble runs without its write-ahead log, because the raft log takes its place. Commits stay
// in memory until a flush writes them to tables. A flush happens when memory fills up, and
// when Flush is called. A batch is never split between two flushes, and flushes are in the
// order of the commits. So after a crash the disk has exactly the first n commits, for some n.
// A batch that carries its raft index says which n.
//
// A storage error ends the process. Every error, and every block with a wrong checksum, goes
// to Config.Fatal. The methods of kv.Engine return no errors. The exception is a full disk,
// on which writes can wait for space: see Config.DiskWait.
package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"acquired/fsm/core/kv"
	"acquired/server/store/atrest"
)

// ErrCorrupt is wrapped by every error that means the data on disk differs from what was written. The only remedy
// is to fetch the state from another node.
var ErrCorrupt = errors.New("data is corrupt")

// Config says where a Pebble is and how much memory it may use.
type Config struct {
	// Dir is the folder of the state, which nothing else may use. It is created,
	// readable by the owner only, if it is missing.
	Dir string
	// CacheBytes is the size of the block cache. Zero means 128 MiB. If keys are looked up in random order, the
	// cache should have room for their Bloom filters, which take 1.25 MB per million keys. With less, lookups are
	// several times slower.
	CacheBytes int64
	// MemTableBytes is how much is kept in memory before it is flushed; up to
	// four times as much is held while flushes are behind. Zero is 32 MiB.
	MemTableBytes uint64
	// Fatal is called with the first storage error, on any goroutine. It must
	// end the process and not return, and must not use the engine. Nil panics.
	Fatal func(error)
	// Log receives Pebble's own messages, at debug level. Nil discards them.
	Log *slog.Logger
	// Key, from server.ParseDiskKey, encrypts every file. Existing files must have it. Nil is no encryption.
	Key *atrest.Key
	// DiskWait, once it is enabled, makes writes wait for space on a full disk. Nil makes a full disk a storage error.
	DiskWait *DiskWait
}

const (
	defaultCacheBytes    = 128 << 20
	defaultMemTableBytes = 32 << 20
)

// Pebble is a kv.Engine on disk. All methods but Commit and Close may be called
// from any goroutine, also while Commit runs. None may be called after Close or
// be running when Close is called.
type Pebble struct {
	dir  string
	disk vfs.FS
	// handles is a *handles: see handlesOf.
	handles any
	stalls  stalls

	diskWait *DiskWait
	// closing is closed by Close, and ends all waiting for space.
	closing chan struct{}
	// isOpen is set once Pebble has opened. No write waits for space before that, because nothing could end the wait.
	isOpen atomic.Bool

	fatal  func(error)
	failed sync.Once

	// committing keeps a snapshot from beginning during a commit. A flush can already be dropping the
	// values that the commit replaces, and the snapshot would lose them (cockroachdb/pebble#6085).
	committing sync.Mutex

	// committedBytes is the size of all commits since Open, and flushedBytes of those that Flush has made durable.
	committedBytes, flushedBytes atomic.Uint64
}

// handles are the library's objects for an open database.
type handles struct {
	db      *pebble.DB
	options *pebble.Options
	lock    *pebble.Lock
}

// handlesOf is not a method, because no field or method of Pebble may name the library's types: every
// package that can reach a Pebble would compile their generic code again.
func handlesOf(p *Pebble) *handles { return p.handles.(*handles) }

var _ kv.Engine = (*Pebble)(nil)

// Open opens the state in c.Dir, or creates an empty one. The error says so if
// the folder is in use, and is an ErrCorrupt if files are damaged or missing.
func Open(c Config) (*Pebble, error) { return open(c, vfs.Default) }

// open is Open on any file system.
func open(c Config, disk vfs.FS) (*Pebble, error) {
	if c.CacheBytes == 0 {
		c.CacheBytes = defaultCacheBytes
	}
	if c.MemTableBytes == 0 {
		c.MemTableBytes = defaultMemTableBytes
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	h := new(handles)
	p := &Pebble{dir: c.Dir, handles: h, diskWait: new(DiskWait), closing: make(chan struct{}), fatal: c.Fatal}
	if c.DiskWait != nil {
		p.diskWait = c.DiskWait
		disk = waitingFS{disk, p}
	}
	p.disk = private{atrest.NewFS(disk, c.Key)}
	if err := p.disk.MkdirAll(c.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("state engine: cannot create folder: %w", err)
	}
	var err error
	h.lock, err = lock(c.Dir, p.disk)
	if err != nil {
		return nil, err
	}
	h.options = pebbleOptions(p, c)
	h.db, err = pebble.Open(c.Dir, h.options)
	if err != nil {
		return nil, errors.Join(describe("open", err), h.lock.Close())
	}
	p.isOpen.Store(true)
	return p, nil
}

func lock(dir string, disk vfs.FS) (*pebble.Lock, error) {
	lock, err := pebble.LockDirectory(dir, disk)
	if _, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fmt.Errorf("state engine: cannot lock folder: %w", err)
	}
	if err != nil {
		return nil, fmt.Errorf("state engine: folder %s is in use by this or another process: %w", dir, err)
	}
	return lock, nil
}

// Snapshot implements kv.Engine. It may also be called while Commit runs, and may
// then wait for it. The snapshot has all writes of that commit or none.
func (p *Pebble) Snapshot() kv.Snapshot {
	p.committing.Lock()
	defer p.committing.Unlock()
	return &snapshot{p, handlesOf(p).db.NewSnapshot()}
}

// Commit implements kv.Engine. It waits for the disk only when flushes or
// compactions are so far behind that memory is full.
func (p *Pebble) Commit(writes []kv.Write) {
	batch := handlesOf(p).db.NewBatchWithSize(encodedBytes(writes))
	for i := range writes {
		if err := add(batch, &writes[i]); err != nil {
			p.fail("commit", err)
		}
	}
	p.committing.Lock()
	defer p.committing.Unlock()
	size := batch.Len()
	if err := batch.Commit(pebble.NoSync); err != nil {
		p.fail("commit", err)
	}
	p.committedBytes.Add(uint64(size))
	if err := batch.Close(); err != nil {
		p.fail("commit", err)
	}
}

// encodedBytes estimates the size of a batch with these writes. Allocating that much at the start keeps a large
// batch from being copied repeatedly as it grows.
func encodedBytes(writes []kv.Write) int {
	const perWrite = 8 // kind and lengths
	n := perWrite * (len(writes) + 2)
	for i := range writes {
		n += len(writes[i].Key) + len(writes[i].Value)
	}
	return n
}

// errEmptyKey reports a bug in the caller. Pebble cannot write a table that has the empty key alone in a block,
// and would not report that until much later.
var errEmptyKey = errors.New("a key is empty, but the state engine requires non-empty keys")

func add(batch *pebble.Batch, w *kv.Write) error {
	switch {
	case len(w.Key) == 0:
		return errEmptyKey
	case w.Delete:
		return batch.Delete(w.Key, nil)
	}
	return batch.Set(w.Key, w.Value, nil)
}

// Flush returns when everything that was committed before is durable. On a full disk, that can take until there is space.
func (p *Pebble) Flush() {
	committed := p.committedBytes.Load()
	if err := handlesOf(p).db.Flush(); err != nil {
		p.fail("flush", err)
	}
	p.flushedBytes.Store(committed)
}

// TryFlush is like Flush, but returns ErrDiskFull instead of waiting for space.
func (p *Pebble) TryFlush() error {
	committed := p.committedBytes.Load()
	flushed := p.beginFlush()
	if flushed == nil {
		return describe("flush", ErrDiskFull)
	}
	select {
	case <-flushed:
		p.flushedBytes.Store(committed)
		return nil
	case <-p.diskWait.whenFull():
		return describe("flush", ErrDiskFull)
	}
}

// FlushSoon begins to make durable what was committed before, and does not wait for it. It does nothing while
// writes wait for space.
func (p *Pebble) FlushSoon() { p.beginFlush() }

// beginFlush returns a channel that is closed when the flush has ended. While writes wait for space, it begins none
// and returns nil: each flush takes a new memtable, and a few of those would stop all commits.
func (p *Pebble) beginFlush() <-chan struct{} {
	if p.diskWait.IsWaiting() {
		return nil
	}
	flushed, err := handlesOf(p).db.AsyncFlush()
	if err != nil {
		p.fail("flush", err)
	}
	return flushed
}

// Checkpoint flushes and makes dir a copy of the state, which Open can open. It
// has everything that was committed before the call, and may have commits that
// were made meanwhile, in order and whole. The tables are hard links where that
// is possible: a checkpoint takes little room at first, and more the longer it
// is kept. dir must not exist; after an error it does not exist either. It does
// not wait for space.
func (p *Pebble) Checkpoint(dir string) error {
	if err := p.TryFlush(); err != nil {
		return err
	}
	if err := handlesOf(p).db.Checkpoint(dir); err != nil {
		return describe("checkpoint", err)
	}
	return nil
}

// Close flushes and closes. It is called once, after all snapshots are closed. It does not wait for space:
// after an ErrDiskFull the engine is closed, and its folder is as after a crash.
func (p *Pebble) Close() error {
	flushErr := p.TryFlush()
	close(p.closing)
	if err := errors.Join(handlesOf(p).db.Close(), handlesOf(p).lock.Close()); err != nil {
		return describe("close", err)
	}
	return flushErr
}

// fail reports a storage error to Config.Fatal, and never returns. If several goroutines fail, only the first
// calls Fatal, and the others block until the process exits.
func (p *Pebble) fail(operation string, err error) {
	err = describe(operation, err)
	if p.fatal != nil {
		p.failed.Do(func() { p.fatal(err) })
	}
	panic(err)
}

func describe(operation string, err error) error {
	if corrupt(err) {
		return fmt.Errorf("state engine: %s: %w: %w", operation, ErrCorrupt, err)
	}
	return fmt.Errorf("state engine: %s: %w", operation, err)
}

// corrupt reports whether an error indicates damaged data. That includes damage that Pebble does not mark as
// corruption: a missing table, a table of the wrong size, and a damaged encryption header.
func corrupt(err error) bool {
	return pebble.IsCorruptionError(err) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, atrest.ErrDamaged) ||
		strings.Contains(err.Error(), "object size mismatch")
}
