package store

import (
	"math"
	"testing"
	"time"

	"acquired/server/store/logstore"
)

func TestHowMuchOfTheLogStays(t *testing.T) {
	var written logstore.Stats
	now := time.Now()
	log := logRetention{limits: Limits{TrailingEntries: 10000, SnapshotBytes: 100 << 20}}
	write := func(entries, size uint64) {
		for range entries {
			written.Entries++
			written.Bytes += size
			log.mark(written)
		}
	}
	want := func(what string, least, most uint64) {
		t.Helper()
		if got, _ := log.entries(written, now); got < least || got > most {
			t.Errorf("%s: %d entries stay, want %d to %d", what, got, least, most)
		}
	}
	want("nothing was written", 10000, 10000)
	write(20000, 100)
	want("small entries", 10000, 10000)
	write(1000, 1<<20)
	want("large entries", 90, 100)
	write(50, 100)
	want("the first small ones after them", 100, 150)
	write(20000, 100)
	want("small entries again", 10000, 10000)
	write(100, 50<<20)
	want("huge entries", minTrailing, minTrailing)
	if len(log.marks) > 150 {
		t.Errorf("%d marks are kept", len(log.marks))
	}

	began := now
	log.sending = map[*time.Time]struct{}{&began: {}}
	write(700, 1<<20)
	want("a state is sent", math.MaxInt64, math.MaxInt64)
	write(200, 1<<20)
	if _, gaveUp := log.entries(written, now); !gaveUp {
		t.Error("the log grows for as long as a state is sent")
	}
	want("the log grew too long", 90, 100)
}
