package bench

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestQuantilesAreRightToOnePercent(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var l latencies
	var all []time.Duration
	for range 10_000 {
		d := time.Duration(random.Int64N(1<<random.IntN(40))) * time.Microsecond
		l.add(d)
		all = append(all, d)
	}
	slices.Sort(all)
	for _, q := range []float64{0.001, 0.25, 0.5, 0.99, 0.999, 1} {
		want := all[int(q*float64(len(all)))-1]
		if got := l.quantile(q); got < want || got > want+want/100 {
			t.Errorf("quantile %v: got %s, want %s or up to 1 %% more", q, got, want)
		}
	}
}

func TestEveryLatencyHasABucket(t *testing.T) {
	for shift := range 64 {
		for _, us := range []uint64{1<<shift - 1, 1 << shift, 1<<shift + 1} {
			if b := bucket(us); largestIn(b) < us || b > 0 && largestIn(b-1) >= us {
				t.Errorf("%d us is in bucket %d, which ends at %d", us, b, largestIn(b))
			}
		}
	}
	if got, want := bucket(1<<64-1), len(latencies{}.counts)-1; got != want {
		t.Errorf("the largest latency is in bucket %d, want the last, %d", got, want)
	}
}
