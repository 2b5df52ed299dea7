// Package kvtest tests that an engine meets the contract of kv.Engine.
package kvtest

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"acquired/fsm/core/kv"
)

// TestEngine compares an engine with a sorted map, using random commits and snapshots of random ages. open must
// return an empty engine, and close it when the test ends.
func TestEngine(t *testing.T, open func(t *testing.T) kv.Engine) {
	engine := open(t)
	rapid.Check(t, func(t *rapid.T) {
		deleteAll(engine)
		c := &comparison{engine: engine, current: make(map[string]string)}
		t.Repeat(map[string]func(*rapid.T){
			"commit":   c.commit,
			"snapshot": c.snapshot,
			"close":    c.close,
			"get":      c.get,
			"scan":     c.scan,
		})
		for len(c.snapshots) > 0 {
			c.compareAll(t, c.snapshots[0])
			c.closeSnapshot(t, 0)
		}
	})
}

// maxKeyLength limits the generated keys, so that afterAllKeys sorts after all of them.
const maxKeyLength = 4

var afterAllKeys = bytes.Repeat([]byte{0xff}, maxKeyLength+1)

// keys generates keys from a few byte values, including the extremes, so that they often repeat.
func keys() *rapid.Generator[[]byte] {
	return rapid.SliceOfN(rapid.SampledFrom([]byte{0x00, 0x01, 'k', 0xff}), 1, maxKeyLength)
}

func bounds() *rapid.Generator[[]byte] {
	return rapid.OneOf(keys(), rapid.SampledFrom([][]byte{nil, {}, afterAllKeys}))
}

func deleteAll(engine kv.Engine) {
	s := engine.Snapshot()
	defer s.Close()
	var writes []kv.Write
	for key := range s.Scan(nil, afterAllKeys, false) {
		writes = append(writes, kv.Write{Key: bytes.Clone(key), Delete: true})
	}
	engine.Commit(writes)
}

type comparison struct {
	engine    kv.Engine
	current   map[string]string // the committed state; replaced on each commit, never modified
	snapshots []*checkedSnapshot
}

// checkedSnapshot is a snapshot with the content that it must always have.
type checkedSnapshot struct {
	kv.Snapshot
	want map[string]string
	kept []retainedValue
}

// retainedValue is a result of Get, which must not change afterwards.
type retainedValue struct {
	value []byte
	want  string
}

func (c *comparison) commit(t *rapid.T) {
	next := maps.Clone(c.current)
	var writes []kv.Write
	for _, key := range rapid.SliceOfNDistinct(keys(), 0, 8, func(k []byte) string { return string(k) }).Draw(t, "keys") {
		w := kv.Write{Key: key, Delete: rapid.Bool().Draw(t, "delete")}
		delete(next, string(key))
		if !w.Delete {
			w.Value = rapid.SliceOfN(rapid.Byte(), 0, 40).Draw(t, "value")
			next[string(key)] = string(w.Value)
		}
		writes = append(writes, w)
	}
	c.engine.Commit(writes)
	c.current = next
	for _, w := range writes {
		scribble(w.Key)
		scribble(w.Value)
	}
}

// scribble overwrites a slice, to detect an engine that wrongly retains it.
func scribble(b []byte) {
	for i := range b {
		b[i] ^= 0x5a
	}
}

func (c *comparison) snapshot(t *rapid.T) {
	if len(c.snapshots) == 5 {
		t.Skip("enough snapshots")
	}
	c.snapshots = append(c.snapshots, &checkedSnapshot{Snapshot: c.engine.Snapshot(), want: c.current})
}

func (c *comparison) close(t *rapid.T) {
	c.closeSnapshot(t, c.pick(t))
}

func (c *comparison) closeSnapshot(t *rapid.T, i int) {
	s := c.snapshots[i]
	s.Close()
	for _, k := range s.kept {
		if string(k.value) != k.want {
			t.Fatalf("a value that Get gave became %q, want %q", k.value, k.want)
		}
	}
	c.snapshots = slices.Delete(c.snapshots, i, i+1)
}

// pick returns the position of a random snapshot, or skips the action if there is none.
func (c *comparison) pick(t *rapid.T) int {
	if len(c.snapshots) == 0 {
		t.Skip("no snapshot")
	}
	return rapid.IntRange(0, len(c.snapshots)-1).Draw(t, "snapshot")
}

func (c *comparison) get(t *rapid.T) {
	s := c.snapshots[c.pick(t)]
	key := keys().Draw(t, "key")
	value, ok := s.Get(key)
	want, wantOK := s.want[string(key)]
	if string(value) != want || ok != wantOK {
		t.Fatalf("Get(%q) = %q, %v, want %q, %v", key, value, ok, want, wantOK)
	}
	s.kept = append(s.kept, retainedValue{value, want})
}

func (c *comparison) scan(t *rapid.T) {
	s := c.snapshots[c.pick(t)]
	from, to := bounds().Draw(t, "from"), bounds().Draw(t, "to")
	backward := rapid.Bool().Draw(t, "backward")
	limit := rapid.IntRange(1, 20).Draw(t, "limit")
	compareScan(t, s, from, to, backward, limit)
}

// compareAll compares everything, in both directions.
func (c *comparison) compareAll(t *rapid.T, s *checkedSnapshot) {
	compareScan(t, s, nil, afterAllKeys, false, len(s.want)+1)
	compareScan(t, s, nil, afterAllKeys, true, len(s.want)+1)
}

type pair struct{ Key, Value string }

// compareScan stops the scan after limit pairs.
func compareScan(t *rapid.T, s *checkedSnapshot, from, to []byte, backward bool, limit int) {
	t.Helper()
	var got []pair
	for key, value := range s.Scan(from, to, backward) {
		got = append(got, pair{string(key), string(value)})
		if len(got) == limit {
			break
		}
	}
	want := expectedPairs(s.want, from, to, backward)
	want = want[:min(limit, len(want))]
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("Scan(%q, %q, backward %v) stopped after %d differs (-want +got):\n%s", from, to, backward, limit, diff)
	}
}

func expectedPairs(m map[string]string, from, to []byte, backward bool) []pair {
	var inside []pair
	for _, key := range slices.Sorted(maps.Keys(m)) {
		if key >= string(from) && key < string(to) {
			inside = append(inside, pair{key, m[key]})
		}
	}
	if backward {
		slices.Reverse(inside)
	}
	return inside
}
