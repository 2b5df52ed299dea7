package supervisor

import (
	"sync/atomic"
	"syscall"
	"time"
)

// A meter measures the memory and CPU time of one job. Memory means anonymous and shared memory, which the kernel cannot
// reclaim. A cgroup's own peak would include the page cache, so a job that writes or maps a large file would seem to
// need all that it requested.
type meter struct {
	// statFile is the memory.stat of the job's cgroup, or empty.
	statFile string
	// sampled and mappedFiles are the largest values of any memorySample.
	sampled, mappedFiles atomic.Uint64
	// largestProcess and cpu cover the processes that have ended. Only the goroutine that reaps them writes these.
	largestProcess uint64
	cpu            time.Duration
}

// A memorySample is a job's memory at one moment, in bytes.
type memorySample struct {
	// held is the anonymous and shared memory of all its processes.
	held uint64
	// mappedFiles is the most that one process has in pages of mapped files.
	mappedFiles uint64
}

const (
	// The pause between samples doubles from firstPause to usualPause.
	firstPause, usualPause = 50 * time.Millisecond, time.Second
	// pausePerWork stretches the pause, so that sampling a large job takes at most 1% of a core.
	pausePerWork = 100
)

// sampleUntil samples the memory of all descendants of this process until done is closed.
func (m *meter) sampleUntil(done <-chan struct{}) {
	var work time.Duration
	for pause := firstPause; ; pause = min(2*pause, usualPause) {
		select {
		case <-done:
			return
		case <-time.After(max(pause, pausePerWork*work)):
		}
		before := ownCPUTime() // the elapsed time would make samples rare on a busy machine
		m.sample()
		work = ownCPUTime() - before
	}
}

func (m *meter) sample() {
	now := measureMemory(m.statFile)
	m.sampled.Store(max(m.sampled.Load(), now.held))
	m.mappedFiles.Store(max(m.mappedFiles.Load(), now.mappedFiles))
}

func ownCPUTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for invalid arguments
	return cpuTimeOf(&usage)
}

func cpuTimeOf(usage *syscall.Rusage) time.Duration {
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// addEnded counts a process, with the descendants for which it has waited.
func (m *meter) addEnded(usage *syscall.Rusage) {
	m.cpu += cpuTimeOf(usage)
	m.largestProcess = max(m.largestProcess, peakOfProcess(usage))
}

// peakMemory returns 0 if it is unknown. Call it after all processes have ended.
func (m *meter) peakMemory() uint64 {
	peak := m.sampled.Load()
	if m.statFile != "" { // files in /dev/shm outlast the processes
		peak = max(peak, measureMemory(m.statFile).held)
	}
	// The kernel knows each process's peak, even between two samples, but includes its mapped files. So that peak counts
	// only if the samples found less than a tenth of it in such files.
	if m.mappedFiles.Load() < m.largestProcess/10 {
		peak = max(peak, m.largestProcess)
	}
	return peak
}
