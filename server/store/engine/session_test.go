package engine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"acquired/fsm/core/kv"
)

func drawKey(random *rand.Rand) []byte {
	return fmt.Appendf(nil, "table%d\x00%03d", random.IntN(3), random.IntN(300))
}

// readAtRandom makes a lookup and a scan, which may stop early and have other reads nested in it.
func readAtRandom(s kv.Snapshot, random *rand.Rand) []string {
	value, ok := s.Get(drawKey(random))
	seen := []string{fmt.Sprintf("%.8s %v", value, ok)}
	for key, value := range s.Scan(drawKey(random), drawKey(random), random.IntN(2) == 0) {
		if random.IntN(10) == 0 {
			seen = append(seen, readAtRandom(s, random)...)
		}
		seen = append(seen, fmt.Sprintf("%s=%.8s", key, value))
		if random.IntN(8) == 0 {
			break
		}
	}
	return seen
}

func TestSessionReadsWhatItsSnapshotHas(t *testing.T) {
	p := openOn(t, vfs.NewMem(), Config{Dir: "state"})
	random := rand.New(rand.NewPCG(1, 2))
	write := func() {
		for range 200 {
			p.Commit([]kv.Write{{Key: drawKey(random), Value: fmt.Appendf(nil, "%-500d", random.Int()), Delete: random.IntN(3) == 0}})
		}
	}
	for round := range uint64(12) {
		write()
		plain := p.Snapshot().(*snapshot)
		session := plain.Session()
		for read := range uint64(300) {
			if read == 150 {
				write()
				p.Flush()
			}
			got := readAtRandom(session, rand.New(rand.NewPCG(round, read)))
			want := readAtRandom(plain, rand.New(rand.NewPCG(round, read)))
			if !slices.Equal(got, want) {
				t.Errorf("round %d, read %d: got %q, want %q", round, read, got, want)
			}
		}
		session.Close()
		plain.Close()
	}
}
