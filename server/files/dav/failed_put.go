package dav

import (
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"acquired/server/transport/limit"
)

const (
	// cleanupWindow is how long after a failed PUT a DELETE counts as rclone's cleanup. rclone waits one second.
	cleanupWindow = 10 * time.Second
	maxFailedPuts = 4096
)

// FailedPuts protects files from rclone, which follows every failed PUT with a DELETE to remove the partial file
// that other servers leave behind. This server keeps the previous version, so the DELETE would send an intact file
// to the trash. The zero value is ready for use.
type FailedPuts struct {
	mu sync.Mutex
	at map[string]time.Time
}

func cleanupKey(r *http.Request) (key string, isRclone bool) {
	return limit.Source(r.RemoteAddr) + " " + r.URL.Path, strings.HasPrefix(r.UserAgent(), "rclone/")
}

// Add records a request that has failed, if it is a PUT.
func (f *FailedPuts) Add(r *http.Request) {
	const maxKey = 4096 // longer ones name no file
	key, isRclone := cleanupKey(r)
	if r.Method != http.MethodPut || !isRclone || len(key) > maxKey {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.at == nil {
		f.at = make(map[string]time.Time)
	}
	// When the map is full, drop the expired records, and then arbitrary ones until a quarter of it is free.
	if len(f.at) >= maxFailedPuts {
		maps.DeleteFunc(f.at, func(_ string, at time.Time) bool { return time.Since(at) > cleanupWindow })
		maps.DeleteFunc(f.at, func(string, time.Time) bool { return len(f.at) > maxFailedPuts*3/4 })
	}
	f.at[key] = time.Now()
}

// isCleanup reports whether a DELETE is the first after a failed PUT.
func (f *FailedPuts) isCleanup(r *http.Request) bool {
	key, isRclone := cleanupKey(r)
	if !isRclone {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	at, failed := f.at[key]
	delete(f.at, key)
	return failed && time.Since(at) <= cleanupWindow
}
