package calendar

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestFormat(t *testing.T) {
	t.Parallel()
	for _, nanos := range []int64{0, 1, -1, 951_782_399e9, 951_782_400e9, 4_107_542_400e9, math.MaxInt64, math.MinInt64} {
		wantFormat(t, nanos)
	}
	rapid.Check(t, func(t *rapid.T) { wantFormat(t, rapid.Int64().Draw(t, "nanos")) })
}

func wantFormat(t interface {
	Helper()
	Fatalf(string, ...any)
}, nanos int64) {
	t.Helper()
	form := "2006-01-02T15:04:05.000000000Z"
	if nanos%1e9 == 0 {
		form = time.RFC3339
	}
	if got, want := Format(nanos), time.Unix(0, nanos).UTC().Format(form); got != want {
		t.Fatalf("Format(%d) is %s, want %s", nanos, got, want)
	}
}

func TestMonth(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		at := time.Unix(0, rapid.Int64Range(math.MinInt64+40*Day, math.MaxInt64-40*Day).Draw(t, "time")).UTC()
		first := time.Date(at.Year(), at.Month(), 1, 0, 0, 0, 0, time.UTC)
		start, next := Month(at.UnixNano())
		if start != first.UnixNano() || next != first.AddDate(0, 1, 0).UnixNano() {
			t.Fatalf("the month of %s begins %s, the next %s", at, Format(start), Format(next))
		}
	})
}
