package kv

import (
	"bytes"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestSessionReturnsWhatTheEngineReturns reads more than a session remembers, also in the middle of scans.
func TestSessionReturnsWhatTheEngineReturns(t *testing.T) {
	t.Parallel()
	const keys, valueBytes = 40, maxSessionBytes / 8
	var writes []Write
	for key := byte(0); key < keys; key += 2 {
		writes = append(writes, Write{Key: []byte{key}, Value: bytes.Repeat([]byte{key}, valueBytes)})
	}
	engine := NewMemory()
	engine.Commit(writes)
	snapshot := engine.Snapshot()
	defer snapshot.Close()
	cached := &session{Snapshot: snapshot}

	random := rand.New(rand.NewPCG(1, 1))
	var compare func()
	collect := func(pairs iter.Seq2[[]byte, []byte]) (all []string) {
		for key, value := range pairs {
			all = append(all, fmt.Sprint(key, value[0]))
			if random.IntN(20) == 0 {
				compare()
			}
		}
		return all
	}
	compare = func() {
		key := []byte{byte(random.IntN(keys))}
		value, exists := cached.Get(key)
		wantValue, wantExists := snapshot.Get(key)
		if exists != wantExists || !bytes.Equal(value, wantValue) {
			t.Fatalf("key %v: got %.4x, %v, want %.4x, %v", key, value, exists, wantValue, wantExists)
		}
		to, backward := []byte{key[0] + byte(random.IntN(6))}, random.IntN(2) == 0
		got, want := collect(cached.Scan(key, to, backward)), collect(snapshot.Scan(key, to, backward))
		if !slices.Equal(got, want) {
			t.Fatalf("from %v to %v, backward %v: got %v, want %v", key, to, backward, got, want)
		}
	}
	for range 2000 {
		compare()
		remembered := max(cached.valueBytes, cached.scans.bytes)
		if remembered > 2*maxSessionBytes {
			t.Fatalf("the session remembers %d bytes, want about %d at most", remembered, maxSessionBytes)
		}
	}
}
