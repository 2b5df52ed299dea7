package cluster

import (
	"context"
	"io/fs"
	"log/slog"
	"os"
	"path"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
)

// adoptMemoryLimit tells the garbage collector about the process's memory limit, unless GOMEMLIMIT is set. Go would
// otherwise let the heap grow to twice its live size, and run out of memory that is half garbage.
func adoptMemoryLimit(ctx context.Context, log *slog.Logger) {
	limit, ok := memoryLimit(os.DirFS("/"))
	if !ok || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	// The rest is for thread stacks, socket buffers, fragmentation, and allocations during a collection.
	target := limit / 4 * 3
	debug.SetMemoryLimit(target)
	log.LogAttrs(ctx, slog.LevelInfo, "memory is limited", slog.Int64("limit_bytes", limit), slog.Int64("target_bytes", target))
}

// usableMemory returns the machine's memory or the garbage collector's target, whichever is lower. It returns 0 on
// systems other than Linux.
func usableMemory(root fs.FS, target int64) int64 {
	kibibytes, _ := strconv.ParseInt(wordAfter(root, "proc/meminfo", "MemTotal:"), 10, 64)
	return min(kibibytes<<10, target)
}

// memoryLimit returns the lowest of `ulimit -d` and the limits of the process's cgroup (version 2) and its parents.
// It finds none on systems other than Linux.
func memoryLimit(root fs.FS) (bytes int64, ok bool) {
	values := []string{wordAfter(root, "proc/self/limits", "Max data size")}
	for group := wordAfter(root, "proc/self/cgroup", "0::"); path.IsAbs(group); group = path.Dir(group) {
		values = append(values, wordAfter(root, path.Join("sys/fs/cgroup", group, "memory.max"), ""))
		if group == "/" {
			break
		}
	}
	var limits []int64
	for _, value := range values {
		if limit, err := strconv.ParseInt(value, 10, 64); err == nil && limit > 0 { // not "unlimited" or "max"
			limits = append(limits, limit)
		}
	}
	if len(limits) == 0 {
		return 0, false
	}
	return slices.Min(limits), true
}

// wordAfter returns the word that follows the prefix on a line of the file, or "" if there is no such line or file.
func wordAfter(root fs.FS, file, prefix string) string {
	content, err := fs.ReadFile(root, file)
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(content)) {
		rest, found := strings.CutPrefix(line, prefix)
		if words := strings.Fields(rest); found && len(words) > 0 {
			return words[0]
		}
	}
	return ""
}
