package gossip

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
)

const (
	maxNodes = 256
	// Each crash and restart of a node adds a process, which counts until it is declared dead a few seconds
	// later.
	maxProcesses = 16
)

// table holds the address and the live processes of each known node.
type table struct {
	mu      sync.Mutex
	nodes   map[string]*entry
	changed chan struct{}
}

// entry is the state of one node.
type entry struct {
	address   string
	processes map[int64]string // addresses of the live processes, by start time
}

func (e *entry) alive() bool { return len(e.processes) > 0 }

func newTable() *table {
	return &table{nodes: make(map[string]*entry), changed: make(chan struct{})}
}

// checkCapacity returns an error if the record would exceed the limit of nodes or of processes.
func (t *table) checkCapacity(r record) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, known := t.nodes[r.Node]
	if !known {
		if len(t.nodes) >= maxNodes {
			return fmt.Errorf("too many nodes in gossip: the limit is %d", maxNodes)
		}
		return nil
	}
	if _, known := e.processes[r.Start]; !known && len(e.processes) >= maxProcesses {
		return fmt.Errorf("too many processes in gossip for node %q: the limit is %d", r.Node, maxProcesses)
	}
	return nil
}

// markAlive records a live process, which must have passed checkCapacity.
func (t *table) markAlive(r record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, known := t.nodes[r.Node]
	if !known {
		e = &entry{processes: make(map[int64]string)}
		t.nodes[r.Node] = e
	}
	t.update(e, func() { e.processes[r.Start] = r.Address })
}

// markDead removes a process that has left or stopped responding.
func (t *table) markDead(r record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e, known := t.nodes[r.Node]; known {
		t.update(e, func() { delete(e.processes, r.Start) })
	}
}

// update calls change to modify the entry's processes, and then selects the address of the newest. A node with
// no live process keeps its last address. Watchers are notified if the address or liveness changed.
func (t *table) update(e *entry, change func()) {
	oldAddress, wasAlive := e.address, e.alive()
	change()
	if e.alive() {
		newest := slices.Max(slices.Collect(maps.Keys(e.processes)))
		e.address = e.processes[newest]
	}
	if e.address != oldAddress || e.alive() != wasAlive {
		close(t.changed)
		t.changed = make(chan struct{})
	}
}

func (t *table) address(node string) (string, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, known := t.nodes[node]
	if !known {
		return "", false
	}
	return e.address, true
}

func (t *table) liveAddresses(node string) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, known := t.nodes[node]
	if !known {
		return nil
	}
	return slices.Compact(slices.Sorted(maps.Values(e.processes)))
}

func (t *table) list() []Node {
	t.mu.Lock()
	defer t.mu.Unlock()
	nodes := make([]Node, 0, len(t.nodes))
	for id, e := range t.nodes {
		nodes = append(nodes, Node{ID: id, Address: e.address, Alive: e.alive()})
	}
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return nodes
}

func (t *table) nextChange() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.changed
}
