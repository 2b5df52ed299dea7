package kv

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Watchers wakes queries when a key that they have read is written. It never affects the state.
//
// Commit only queues the written keys of the tables that somebody watches. Another goroutine calls Dispatch to find
// their watchers, so the number of watchers does not delay the log.
type Watchers struct {
	store atomic.Pointer[Store]
	// spanCounts holds the number of watched spans of each table, by slot.
	spanCounts []atomic.Int32

	queueMu sync.Mutex
	written []writtenKey
	// wakesAll is set if the next Dispatch must wake every watcher.
	wakesAll bool
	// isAnnounced is set if the next Dispatch must wake the watchers that listen.
	isAnnounced bool
	signal      func()

	mu      sync.Mutex
	all     []*Watcher
	byTable []spanIndex // by slot
}

type writtenKey struct {
	table *table
	key   string
}

// Beyond these limits, waking every watcher is cheaper than finding the right ones.
const (
	maxQueuedKeys  = 1 << 16
	maxComparisons = 1 << 22
)

// NewWatchers returns a registry for the tables that have been declared.
func NewWatchers() *Watchers {
	return &Watchers{spanCounts: make([]atomic.Int32, slots.Load()), byTable: make([]spanIndex, slots.Load()), signal: func() {}}
}

// Attach makes the watchers follow a store instead of the previous one, and wakes them. Call it between transactions.
func (ws *Watchers) Attach(s *Store) {
	s.watchers = ws
	ws.store.Store(s)
	ws.WakeAll()
}

// OnPending sets the function that is called when Dispatch has work. It must not block.
func (ws *Watchers) OnPending(signal func()) {
	ws.queueMu.Lock()
	defer ws.queueMu.Unlock()
	ws.signal = signal
}

// WakeAll makes the next Dispatch wake every watcher.
func (ws *Watchers) WakeAll() {
	ws.queueMu.Lock()
	defer ws.queueMu.Unlock()
	ws.wakesAll = true
	ws.signal()
}

// Announce makes the next Dispatch wake the watchers that have called Listen, whatever they have read.
func (ws *Watchers) Announce() {
	ws.queueMu.Lock()
	defer ws.queueMu.Unlock()
	ws.isAnnounced = true
	ws.signal()
}

// noteWrites queues the changes of a transaction whose version is already published.
func (ws *Watchers) noteWrites(changes []change) {
	if ws == nil {
		return
	}
	ws.queueMu.Lock()
	defer ws.queueMu.Unlock()
	for i := range changes {
		c := &changes[i]
		if c.superseded || ws.spanCounts[c.table.slot].Load() == 0 {
			continue
		}
		if len(ws.written) == maxQueuedKeys {
			ws.wakesAll = true
			break
		}
		ws.written = append(ws.written, writtenKey{c.table, c.key})
	}
	if len(ws.written) > 0 {
		ws.signal()
	}
}

// Dispatch wakes the watchers of the keys that were written since the last call.
func (ws *Watchers) Dispatch() {
	ws.queueMu.Lock()
	written, wakesAll, isAnnounced := ws.written, ws.wakesAll, ws.isAnnounced
	ws.written, ws.wakesAll, ws.isAnnounced = nil, false, false
	ws.queueMu.Unlock()

	ws.mu.Lock()
	defer ws.mu.Unlock()
	comparisons := 0
	for i := 0; i < len(written) && !wakesAll; i++ {
		comparisons += ws.byTable[written[i].table.slot].wake(written[i].key)
		wakesAll = comparisons > maxComparisons
	}
	if !wakesAll && !isAnnounced {
		return
	}
	for _, w := range ws.all {
		if wakesAll || w.listens {
			w.wake()
		}
	}
}

// A Watcher belongs to a query that runs repeatedly. For each run, call Record, run the query, and call Watch. Only one
// goroutine may use it.
type Watcher struct {
	registry *Watchers
	wake     func()
	// listens is guarded by the registry's mu.
	listens bool
	// watched is what the last run read, and recording is what the current run has read so far.
	watched, recording *readSet
}

// Add returns a watcher, which must be closed. wake is called when the query should run again, sometimes
// needlessly. It must not block.
func (ws *Watchers) Add(wake func()) *Watcher {
	w := &Watcher{registry: ws, wake: wake, watched: new(readSet)}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.all = append(ws.all, w)
	return w
}

// Listen makes every later Announce wake the watcher too.
func (w *Watcher) Listen() {
	w.registry.mu.Lock()
	defer w.registry.mu.Unlock()
	w.listens = true
}

// Record starts a run: it notes all later reads of the view, of its overlays and of its past.
func (w *Watcher) Record(v *View) {
	w.recording = newReadSet(v.v)
	v.reads = w.recording
}

// Watch ends a run, and returns the work that was counted for it. The watcher is woken by every write to what the
// run read, even one that was committed during the run. The view may be closed already.
func (w *Watcher) Watch() (work int64) {
	reads := w.recording
	added := w.replaceSpans(reads)
	// The spans of the previous run stayed registered throughout this one. A new span may have missed a write, unless
	// its table is unchanged.
	current := w.registry.store.Load().current.Load()
	mayHaveMissed := func(s span) bool { return current.roots[s.table.slot] != reads.version.roots[s.table.slot] }
	if current == nil || slices.ContainsFunc(added, mayHaveMissed) {
		w.wake()
	}
	for _, meter := range reads.meters {
		work += meter.Used()
	}
	reads.version, reads.meters = nil, nil // do not retain an old state
	return work
}

// Close removes the watcher.
func (w *Watcher) Close() {
	w.replaceSpans(new(readSet))
	ws := w.registry
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.all = slices.DeleteFunc(ws.all, func(other *Watcher) bool { return other == w })
}

// replaceSpans registers the spans of a read set instead of the current ones, and returns those that are new.
func (w *Watcher) replaceSpans(reads *readSet) (added []span) {
	ws := w.registry
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, s := range reads.spans {
		if !w.watched.has[s] {
			ws.byTable[s.table.slot].add(watchedSpan{s, w})
			ws.spanCounts[s.table.slot].Add(1)
			added = append(added, s)
		}
	}
	for _, s := range w.watched.spans {
		if !reads.has[s] {
			ws.byTable[s.table.slot].remove(watchedSpan{s, w})
			ws.spanCounts[s.table.slot].Add(-1)
		}
	}
	w.watched = reads
	return added
}
