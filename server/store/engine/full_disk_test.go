package engine

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"acquired/fsm/core/kv"
)

// smallDisk is a disk in memory that can run out of space. Like a real one, it writes the part that fits.
type smallDisk struct {
	vfs.FS
	freeBytes atomic.Int64
	noInodes  atomic.Bool
}

const plentyOfBytes = 1 << 40

func newSmallDisk() *smallDisk {
	d := &smallDisk{FS: vfs.NewMem()}
	d.freeBytes.Store(plentyOfBytes)
	return d
}

func (d *smallDisk) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if d.noInodes.Load() {
		return nil, syscall.EDQUOT
	}
	file, err := d.FS.Create(name, category)
	return &smallDiskFile{File: file, disk: d}, err
}

type smallDiskFile struct {
	vfs.File
	disk            *smallDisk
	size, allocated int64
}

func (f *smallDiskFile) Write(b []byte) (int, error) {
	room := f.allocated - f.size + max(f.disk.freeBytes.Load(), 0)
	fitting := min(int64(len(b)), room)
	n, err := f.File.Write(slices.Clone(b[:fitting]))
	f.size += int64(n)
	f.allocate(f.size)
	if err == nil && n < len(b) {
		err = syscall.ENOSPC
	}
	return n, err
}

func (f *smallDiskFile) Preallocate(offset, length int64) error {
	if offset+length-f.allocated > f.disk.freeBytes.Load() {
		return syscall.ENOSPC
	}
	f.allocate(offset + length)
	return nil
}

func (f *smallDiskFile) allocate(end int64) {
	if end > f.allocated {
		f.disk.freeBytes.Add(f.allocated - end)
		f.allocated = end
	}
}

func waitingConfig() Config {
	c := Config{Dir: "state", Key: testKey, DiskWait: new(DiskWait)}
	c.DiskWait.Enable(slog.New(slog.DiscardHandler))
	return c
}

func mustOpen(t *testing.T, c Config, disk vfs.FS) *Pebble {
	t.Helper()
	p, err := open(c, disk)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func wantDiskFull(t *testing.T, operation string, err error) {
	t.Helper()
	if !errors.Is(err, ErrDiskFull) {
		t.Fatalf("%s: got %v, want %v", operation, err, ErrDiskFull)
	}
}

func wantContent(t *testing.T, p *Pebble, want string) {
	t.Helper()
	if got := content(p); got != want {
		t.Errorf("got the content %q, want %q", got, want)
	}
}

func TestFlushWaitsForSpace(t *testing.T) {
	for name, fill := range map[string]func(*smallDisk){
		"no bytes":  func(d *smallDisk) { d.freeBytes.Store(0) },
		"no inodes": func(d *smallDisk) { d.noInodes.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk, c := newSmallDisk(), waitingConfig()
				c.MemTableBytes = 256 << 10
				p := mustOpen(t, c, disk)
				fill(disk)

				// If each attempt took a memtable, the fifth would block.
				var want strings.Builder
				for i := range 10 {
					p.Commit([]kv.Write{set(fmt.Sprint(i), "value")})
					fmt.Fprintf(&want, "%d=value\n", i)
					wantDiskFull(t, "flush", p.TryFlush())
					wantDiskFull(t, "checkpoint", p.Checkpoint("copy"))
					p.FlushSoon()
					time.Sleep(time.Minute)
					wantContent(t, p, want.String())
				}

				disk.noInodes.Store(false)
				disk.freeBytes.Store(plentyOfBytes)
				p.Flush()
				if c.DiskWait.IsWaiting() {
					t.Error("a write is still waiting after a flush")
				}
				closeEngine(t, p)
				wantContent(t, openOn(t, disk, c), want.String())
			})
		})
	}
}

// TestFlushContinuesPartialWrites gives a flush its space a few bytes at a time. Commits must go on at every point,
// also when the table has taken the last byte and the manifest is next.
func TestFlushContinuesPartialWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, c := newSmallDisk(), waitingConfig()
		p := mustOpen(t, c, disk)
		p.Commit([]kv.Write{set("a", "1")})
		disk.freeBytes.Store(0)
		wantDiskFull(t, "flush", p.TryFlush())
		for c.DiskWait.IsWaiting() {
			p.Commit([]kv.Write{set("b", "2")})
			wantContent(t, p, "a=1\nb=2\n")
			disk.freeBytes.Add(7)
			time.Sleep(spaceRetryInterval)
			synctest.Wait()
		}
		wantDiskFull(t, "close", p.Close())

		disk.freeBytes.Store(plentyOfBytes)
		wantContent(t, openOn(t, disk, c), "a=1\n")
	})
}

func TestFailedSyncIsFatalOnAFullDisk(t *testing.T) {
	var full errorfs.Toggle
	full.Injector = errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData {
			return syscall.ENOSPC
		}
		return nil
	})
	end, c := newEnding(), waitingConfig()
	c.Fatal = end.fatal
	p := mustOpen(t, c, errorfs.Wrap(vfs.NewMem(), &full))
	p.Commit([]kv.Write{set("a", "1")})
	full.On()
	p.FlushSoon()
	<-end.called
	if err := end.only(t); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v, want %v", err, syscall.ENOSPC)
	}
}
