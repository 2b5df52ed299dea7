package kv

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestScansGiveWhatTheEngineGives repeats scans that stop anywhere, also inside a scan of the same range.
func TestScansGiveWhatTheEngineGives(t *testing.T) {
	t.Parallel()
	const keys = 3 * maxScannedPairs
	var writes []Write
	for i := range keys {
		writes = append(writes, Write{Key: fmt.Appendf(nil, "%02d", i), Value: fmt.Append(nil, "value ", i)})
	}
	engine := NewMemory()
	engine.Commit(writes)
	snapshot := engine.Snapshot()
	defer snapshot.Close()

	first := func(pairs iter.Seq2[[]byte, []byte], n int, between func()) (all []string) {
		for key, value := range pairs {
			between()
			if all = append(all, fmt.Sprintf("%s=%s", key, value)); len(all) == n {
				break
			}
		}
		return all
	}
	random := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		var cache scanCache
		r := scanRange{fmt.Sprintf("%02d", random.IntN(keys/2)), fmt.Sprintf("%02d", keys/2+random.IntN(keys)), random.IntN(2) == 0}
		compare := func(between func()) {
			n := 1 + random.IntN(1+random.IntN(keys))
			want := first(snapshot.Scan([]byte(r.from), []byte(r.to), r.backward), n, func() {})
			if got := first(cache.scan(snapshot, nil, r), n, between); !slices.Equal(got, want) {
				t.Fatalf("%+v: got %v, want %v", r, got, want)
			}
		}
		for range 5 {
			compare(func() {
				switch random.IntN(20) {
				case 0:
					compare(func() {})
				case 1:
					cache.bytes = maxScannedBytes
				}
			})
		}
	}
}
