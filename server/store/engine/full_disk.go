package engine

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// On a full disk, flushes and compactions wait for space inside the file system call that failed. Pebble holds no
// mutex there, unlike in BackgroundError, so reads continue, and so do commits until the memtables are full.
//
// A failed sync is never retried, because the kernel may have dropped the data, and the next sync would then report
// success. It stays fatal. ext4 and XFS reserve the blocks during the write, so a full disk does not fail their syncs.

// ErrDiskFull is wrapped by the error of an operation that gave up instead of waiting for disk space.
var ErrDiskFull = errors.New("the disk is full")

const (
	// spaceRetryInterval is the pause between two attempts to write to a full disk.
	spaceRetryInterval = 200 * time.Millisecond
	// manifestReserveBytes is allocated beyond the end of the manifest, and holds many of its records.
	manifestReserveBytes = 64 << 10
)

// IsDiskFull reports whether an error means that the disk, or the user's quota on it, has no space left.
func IsDiskFull(err error) bool {
	return errors.Is(err, ErrDiskFull) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// DiskWait tracks the writes that wait for space. The engines on one disk share it. The zero value lets no write wait.
type DiskWait struct {
	mu      sync.Mutex
	log     *slog.Logger // nil until Enable
	writers int
	// full is closed while writers is above zero. It is created on demand.
	full chan struct{}
}

// Enable lets writes wait from now on. The log gets a line when the first begins to wait, and when the last has ended.
func (w *DiskWait) Enable(log *slog.Logger) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.log = log
}

// IsWaiting reports whether a write is waiting for space. It never blocks on the disk.
func (w *DiskWait) IsWaiting() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.writers > 0
}

// whenFull returns a channel that is closed as soon as a write waits.
func (w *DiskWait) whenFull() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.fullLocked()
}

func (w *DiskWait) fullLocked() chan struct{} {
	if w.full == nil {
		w.full = make(chan struct{})
	}
	return w.full
}

// begin counts a write that failed with the given error, and reports whether it may wait.
func (w *DiskWait) begin(cause error) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.log == nil {
		return false
	}
	w.writers++
	if w.writers == 1 {
		close(w.fullLocked())
		w.log.Error("the disk is full: writes of the state wait for space", slog.Any("error", cause))
	}
	return true
}

func (w *DiskWait) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writers--
	if w.writers == 0 {
		w.full = nil
		w.log.Info("writes of the state have stopped waiting for space")
	}
}

// retryWhileFull repeats write until it succeeds, fails for another reason than a full disk, or Close gives up on it.
func (p *Pebble) retryWhileFull(write func() error) error {
	err := write()
	if !IsDiskFull(err) || !p.isOpen.Load() {
		return err
	}
	if !p.isClosing() {
		if !p.diskWait.begin(err) {
			return err
		}
		defer p.diskWait.end()
	}
	for IsDiskFull(err) {
		select {
		case <-p.closing:
			return fmt.Errorf("%w: %w", ErrDiskFull, err)
		case <-time.After(spaceRetryInterval):
		}
		err = write()
	}
	return err
}

func (p *Pebble) isClosing() bool {
	select {
	case <-p.closing:
		return true
	default:
		return false
	}
}

// waitingFS makes the files of an engine wait for space. It must be below the encryption, whose key stream cannot
// continue after a failed write.
type waitingFS struct {
	vfs.FS
	engine *Pebble
}

func (w waitingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if filepath.Dir(name) != filepath.Clean(w.engine.dir) { // a checkpoint returns its errors
		return w.FS.Create(name, category)
	}
	var file vfs.File
	err := w.engine.retryWhileFull(func() (err error) {
		file, err = w.FS.Create(name, category)
		return err
	})
	if err != nil {
		return nil, err
	}
	isManifest := strings.HasPrefix(filepath.Base(name), "MANIFEST-")
	return &waitingFile{File: file, engine: w.engine, isManifest: isManifest}, nil
}

func (w waitingFS) Unwrap() vfs.FS { return w.FS }

type waitingFile struct {
	vfs.File
	engine     *Pebble
	isManifest bool
	size       int64
}

// Write continues a partial write where it ended.
func (f *waitingFile) Write(b []byte) (written int, err error) {
	err = f.engine.retryWhileFull(func() error {
		n, err := f.File.Write(b[written:])
		written += n
		return err
	})
	f.size += int64(written)
	if f.isManifest {
		// Closing a snapshot waits for a write to the manifest, and so would every commit. The reserve keeps
		// that write from waiting for space. Where it cannot be allocated, the write waits like any other.
		_ = f.Preallocate(f.size, manifestReserveBytes)
	}
	return written, err
}
