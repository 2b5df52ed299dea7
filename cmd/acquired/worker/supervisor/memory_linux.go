package supervisor

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"
)

// measureMemory samples the job that this process supervises. statFile is the memory.stat of its cgroup, or empty.
func measureMemory(statFile string) (s memorySample) {
	for _, pid := range descendants() {
		status := readCounters(fmt.Sprintf("/proc/%d/status", pid))
		s.mappedFiles = max(s.mappedFiles, status["RssFile"])
		if statFile == "" {
			s.held += memoryOfProcess(pid, status)
		}
	}
	if statFile != "" {
		// Unlike a process, a cgroup also counts files in /dev/shm that nobody maps. Version 1 calls anonymous memory rss.
		stat := readCounters(statFile)
		s.held = stat["anon"] + stat["rss"] + stat["shmem"]
	}
	return s
}

// memoryOfProcess returns a process's anonymous and shared memory in bytes. A page that several processes map is
// divided among them.
func memoryOfProcess(pid int, status map[string]uint64) uint64 {
	shares := readCounters(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	if anonymous, ok := shares["Pss_Anon"]; ok {
		return anonymous + shares["Pss_Shmem"]
	}
	// Old kernels lack these shares, and only root can read those of a set-user-id program.
	return status["RssAnon"] + status["RssShmem"]
}

// readCounters reads lines such as "anon 4096" and "RssAnon: 4 kB", and returns their values in bytes.
func readCounters(file string) map[string]uint64 {
	counters := make(map[string]uint64)
	text, _ := os.ReadFile(file) // the process may have ended
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) < 2 {
			continue
		}
		value, _ := strconv.ParseUint(words[1], 10, 64) // some lines have text
		if words[len(words)-1] == "kB" {
			value <<= 10
		}
		counters[strings.TrimSuffix(words[0], ":")] = value
	}
	return counters
}

// descendants follows the kernel's lists of children, which is much cheaper than reading all of /proc. It can miss
// a process while others end, so it is not good enough for stopping a job.
func descendants() []int {
	self := os.Getpid()
	if _, err := os.Stat("/proc/thread-self/children"); err != nil { // not all kernels have these lists
		return findTrees(func(p procfs.ProcStat) bool { return p.PPID == self })
	}
	pids := []int{self}
	seen := make(map[int]bool) // an orphan can appear under two parents
	for i := 0; i < len(pids); i++ {
		lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pids[i])) // the pattern is valid
		for _, list := range lists {
			children, _ := os.ReadFile(list) // the thread may have ended
			for child := range strings.FieldsSeq(string(children)) {
				if pid, err := strconv.Atoi(child); err == nil && !seen[pid] {
					seen[pid] = true
					pids = append(pids, pid)
				}
			}
		}
	}
	return pids[1:]
}

// peakOfProcess returns the peak resident memory of a child in bytes, including mapped files, or 0 if it is unknown. A
// child inherits the peak of this process from the kernel, so a value up to 2 MiB above that peak says nothing
// about the job.
func peakOfProcess(usage *syscall.Rusage) uint64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	status, err := self.NewStatus()
	inherited := status.VmHWM + 2<<20 // the kernel's counters are approximate
	peak := uint64(usage.Maxrss) << 10
	if err != nil || peak <= inherited {
		return 0
	}
	return peak
}
