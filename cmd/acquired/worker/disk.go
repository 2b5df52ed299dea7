package worker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

const (
	// A worker needs minFree bytes on its scratch disk, or a twentieth of a small one.
	minFree = 64 << 20
	// Below nearlyNothing bytes, writes have probably failed.
	nearlyNothing = 16 << 10
	// blockSize is the unit of a file's Blocks.
	blockSize = 512
	// measureEvery is how often the size of a job's files is checked, unless that takes long.
	measureEvery = time.Second
)

// isDiskFault reports whether an error comes from the worker's machine, such as a full disk, rather than from the job.
func isDiskFault(err error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	return slices.Contains([]syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EIO, syscall.EROFS, syscall.EMFILE, syscall.ENFILE}, errno)
}

// space returns the free and total bytes of a file system. The total is 0 if it is unknown.
func space(directory string) (free, total uint64) {
	var stat syscall.Statfs_t
	if syscall.Statfs(directory, &stat) != nil {
		return 0, 0
	}
	return uint64(stat.Bavail) * uint64(stat.Bsize), uint64(stat.Blocks) * uint64(stat.Bsize)
}

func checkSpace(directory string) error {
	if free, total := space(directory); free < min(minFree, total/20) {
		return fmt.Errorf("%s has only %d KiB free: %w", directory, free>>10, syscall.ENOSPC)
	}
	return nil
}

// spareBytes returns what can be written without taking the worker out of service.
func spareBytes(directory string) uint64 {
	free, total := space(directory)
	if total == 0 {
		return math.MaxInt64
	}
	return free - min(free, minFree, total/20)
}

// makeRoom deletes kept files of earlier runs, if that lets the worker write so many bytes and stay in service.
func (r *runner) makeRoom(bytes uint64) {
	free, total := space(r.parent())
	if needed := bytes + min(minFree, total/20); total > 0 && free < needed {
		r.unstored.release(needed - free)
	}
}

func isFull(directory string) bool {
	free, total := space(directory)
	return total > 0 && free < nearlyNothing
}

// watchSize returns a context that also ends when the job's files exceed the scratch size. Call
// wasOverLimit when the job has ended. Measuring needs neither privileges nor a file system with quotas.
func (r *runner) watchSize(ctx context.Context, w *workspace) (limited context.Context, wasOverLimit func() bool) {
	if r.scratchSize == 0 {
		return ctx, func() bool { return false }
	}
	limited, stop := context.WithCancel(ctx)
	exceeded := make(chan bool, 1)
	go func() {
		defer stop()
		for pause, isLast := measureEvery, false; ; {
			select {
			case <-time.After(pause):
			case <-limited.Done():
				isLast = true
			}
			began := time.Now()
			if over := w.usedByJob() > r.scratchSize; over || isLast {
				exceeded <- over
				return
			}
			// Pause ten times as long as the measurement took, to limit its cost for a large tree.
			pause = max(measureEvery, 10*time.Since(began))
		}
	}()
	return limited, func() bool {
		stop()
		return <-exceeded
	}
}

// usedByJob returns the bytes of a run's files and output. If the output is also kept by stream, the
// combined log is a second copy, which does not count.
func (w *workspace) usedByJob() uint64 {
	var repeated uint64
	if exists(filepath.Join(w.root, stdoutName)) {
		repeated = diskUsage(w.log())
	}
	all := diskUsage(w.root)
	return all - min(all, repeated)
}

// diskUsage returns the bytes that a tree takes on the disk. It counts a file with several names once.
func diskUsage(top string) (bytes uint64) {
	counted := make(map[uint64]bool)
	_ = filepath.WalkDir(top, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil { // files come and go
			return nil
		}
		if info, err := entry.Info(); err == nil {
			stat := info.Sys().(*syscall.Stat_t)
			if !counted[stat.Ino] {
				bytes += uint64(stat.Blocks) * blockSize
			}
			if stat.Nlink > 1 {
				counted[stat.Ino] = true
			}
		}
		return nil
	})
	return bytes
}
