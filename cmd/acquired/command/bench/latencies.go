package bench

import (
	"math"
	"math/bits"
	"time"
)

// precision is the number of bits that a latency keeps after its leading one, for an accuracy of 1%.
const precision = 7

// latencies is a fixed-size histogram of latencies in microseconds.
type latencies struct {
	counts [(64 - precision + 1) << precision]uint64
	count  uint64
	max    time.Duration
}

// bucket returns the histogram's bucket for a latency. Small values have a bucket each, and larger ones share
// a bucket if their leading bits are equal.
func bucket(microseconds uint64) int {
	shift := max(bits.Len64(microseconds)-precision-1, 0)
	return shift<<precision + int(microseconds>>shift)
}

// largestIn returns the largest latency in a bucket.
func largestIn(bucket int) uint64 {
	shift := max(bucket>>precision-1, 0)
	return (uint64(bucket-shift<<precision)+1)<<shift - 1
}

func (l *latencies) add(d time.Duration) {
	l.counts[bucket(uint64(max(d, 0).Microseconds()))]++
	l.count++
	l.max = max(l.max, d)
}

// quantile returns the latency that the fraction q of the calls did not exceed.
func (l *latencies) quantile(q float64) time.Duration {
	left := uint64(math.Ceil(q * float64(l.count)))
	for i, n := range l.counts {
		if n >= left && left > 0 {
			return min(time.Duration(largestIn(i))*time.Microsecond, l.max)
		}
		left -= n
	}
	return l.max
}
