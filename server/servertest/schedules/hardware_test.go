package schedules

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing/synctest"
	"time"
)

// hardware is the log disk and the power supply of a simulated node.
type hardware struct {
	mu       sync.Mutex
	syncTime time.Duration
	// stalled is not nil while syncs hang.
	stalled chan struct{}
	// unsyncedFile is not empty during a sync, and not durable from unsyncedOffset on.
	unsyncedFile   string
	unsyncedOffset int64
	isOff          bool
	localConns     []net.Conn
}

func (h *hardware) locked(do func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	do()
}

func (h *hardware) beforeSync(file string, offset int64) error {
	h.mu.Lock()
	h.unsyncedFile, h.unsyncedOffset = file, offset
	syncTime, stalled := h.syncTime, h.stalled
	h.mu.Unlock()
	time.Sleep(syncTime) // virtual
	if stalled != nil {
		<-stalled
	}
	h.locked(func() { h.unsyncedFile = "" })
	return nil
}

func (h *hardware) setSyncTime(d time.Duration) { h.locked(func() { h.syncTime = d }) }

func (h *hardware) stall() { h.locked(func() { h.stalled = make(chan struct{}) }) }

func (h *hardware) isSyncing() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.unsyncedFile != ""
}

func (h *hardware) resume() {
	h.locked(func() {
		if h.stalled != nil {
			close(h.stalled)
			h.stalled = nil
		}
	})
}

type dialFunc = func(context.Context, string) (net.Conn, error)

// whilePowered returns a dialer whose connections break at a power cut.
func (h *hardware) whilePowered(dial dialFunc) dialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dial(ctx, address)
		if err != nil {
			return nil, err
		}
		h.locked(func() {
			h.localConns = append(h.localConns, conn)
			if h.isOff {
				conn.Close()
			}
		})
		return conn, nil
	}
}

// cutPower restarts a node without the log entries that it was syncing, and reports whether there were
// any. All other writes survive, so that a commit mark or a state that was written too early shows.
func (s *simulation) cutPower(node string) (lostEntries bool) {
	h, dir, image := s.hardware[node], s.DataDir(node), s.t.TempDir()
	s.End(node)
	h.locked(func() {
		h.isOff = true
		for _, conn := range h.localConns {
			conn.Close()
		}
	})
	synctest.Wait()
	err := os.CopyFS(image, os.DirFS(dir))
	h.locked(func() {
		lostEntries = h.unsyncedFile != ""
		if lostEntries {
			copied := filepath.Join(image, strings.TrimPrefix(h.unsyncedFile, dir))
			err = errors.Join(err, zeroFrom(copied, h.unsyncedOffset))
		}
	})
	s.stop(node)
	if err := errors.Join(err, os.RemoveAll(dir), os.Rename(image, dir)); err != nil {
		s.t.Fatal(err)
	}
	s.trace.printf("%s lost power; unsynced entries: %t", node, lostEntries)
	h.locked(func() { h.isOff, h.localConns = false, nil })
	s.Heal(node)
	s.StartNode(node)
	return lostEntries
}

func zeroFrom(path string, offset int64) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	clear(content[offset:])
	return os.WriteFile(path, content, 0o600)
}
