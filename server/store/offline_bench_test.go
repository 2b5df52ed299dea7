package store

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"acquired/server/store/datadir"
	"acquired/server/store/logstore"
)

var benchProgram = flag.String("program", "", "the acquired binary for BenchmarkRestorePoint")

// BenchmarkRestorePoint measures the command that replays a log of single transfers, and what that log
// costs a node. GNU time measures the memory, because a child's peak would include this process's.
func BenchmarkRestorePoint(b *testing.B) {
	if *benchProgram == "" {
		b.Skip("run make bench-restore-point")
	}
	for _, entries := range []uint64{100_000, 1_000_000} {
		b.Run(fmt.Sprint(entries), func(b *testing.B) {
			log := transferLog(b, entries)
			backup := filepath.Join(b.TempDir(), "backup.tar")
			mustSucceed(b, os.WriteFile(backup, backupAt(b, log[:5]), 0o600))
			dir := stoppedNode{log: log, first: 1, flushed: entries, committed: entries}.write(b)
			for b.Loop() {
				var report strings.Builder
				save := exec.Command("time", "-f", "%M", *benchProgram, "cluster", "snapshot", "save", filepath.Join(b.TempDir(), "point.tar"),
					"--data", dir, "--from", backup, "--until", fmt.Sprint(entries-100))
				save.Stderr = &report
				if err := save.Run(); err != nil {
					b.Fatalf("%v: %s", err, &report)
				}
				peakKiB, err := strconv.Atoi(strings.TrimSpace(report.String()))
				mustSucceed(b, err)
				b.ReportMetric(float64(peakKiB>>10), "peak-MiB")
			}
			reportLogCost(b, &datadir.Dir{Path: dir})
		})
	}
}

func reportLogCost(b *testing.B, dir *datadir.Dir) {
	liveMiB := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // pools survive one collection
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc >> 20)
	}
	before, began := liveMiB(), time.Now()
	logs, err := logstore.Open(logstore.Config{Path: dir.Join(datadir.OldLogFile), Folder: dir.Join(datadir.LogFolder)})
	mustSucceed(b, err)
	b.ReportMetric(time.Since(began).Seconds(), "log-open-s")
	b.ReportMetric(liveMiB()-before, "log-heap-MiB")
	b.ReportMetric(float64((&Store{data: dir}).logBytes()>>20), "log-disk-MiB")
	mustSucceed(b, logs.Close())
}
