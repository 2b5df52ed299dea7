package engine

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"acquired/fsm/core/kv"
)

// tableBytesWritten waits for the running compactions, and returns the size of all tables ever written.
func tableBytesWritten(p *Pebble) (written uint64) {
	m := handlesOf(p).db.Metrics()
	for m.Compact.NumInProgress > 0 {
		runtime.Gosched()
		m = handlesOf(p).db.Metrics()
	}
	for _, level := range m.Levels {
		written += level.TableBytesFlushed + level.TableBytesCompacted
	}
	return written
}

func TestFlushSpaceCoversTheFlushAndItsCompaction(t *testing.T) {
	p := openOn(t, vfs.NewMem(), Config{Dir: "state"})
	random := rand.NewChaCha8([32]byte{})
	for round := range 13 {
		for i := range 100 {
			value := make([]byte, 1000) // random, so that it does not compress
			_, _ = random.Read(value)
			p.Commit([]kv.Write{{Key: fmt.Appendf(nil, "key %03d %d", i, round), Value: value}})
		}
		before := tableBytesWritten(p)
		estimate := p.FlushSpace()
		p.Flush()
		written := tableBytesWritten(p) - before
		if estimate < written || estimate > 2*written {
			t.Errorf("flush %d wrote %d bytes: got an estimate of %d, want at least that and at most twice", round, written, estimate)
		}
	}
	if p.Metrics().Compactions == 0 {
		t.Error("no flush started a compaction")
	}
}
