package job

import (
	"math/bits"

	"acquired/fsm/kv"
	"acquired/fsm/money"
)

// burden is how much somebody used, where what was used long ago counts less. Nothing fades by
// itself: new use counts more, twice as much after each half-life. So the order of two burdens
// changes only when somebody uses something.
//
// It is mantissa × 2^exponent, where the mantissa has its top bit set. Zero is nothing.
type burden struct {
	exponent uint32
	mantissa uint64
}

func (b *burden) fields(f kv.Fields) kv.Fields { return f.Uint32(&b.exponent).Uint(&b.mantissa) }

const (
	halfLife = 7 * day
	// steps are between a number and twice that. In between it grows in a line.
	steps = 1024
	// offset keeps exponents above 0.
	offset = 1024
)

// burdenOf gives what an amount counts that is used at the log time.
func burdenOf(used money.Amount, now int64) burden {
	b := normal(used.Hi, used.Lo, offset)
	if b.mantissa == 0 {
		return b
	}
	now = max(now, 0)
	hi, lo := bits.Mul64(b.mantissa, steps+uint64(now%halfLife/(halfLife/steps)))
	return normal(hi, lo, b.exponent+uint32(now/halfLife))
}

// normal gives (hi × 2^64 + lo) × 2^exponent.
func normal(hi, lo uint64, exponent uint32) burden {
	if hi == 0 {
		if lo == 0 {
			return burden{}
		}
		hi, lo, exponent = lo, 0, exponent-64
	}
	shift := bits.LeadingZeros64(hi)
	return burden{exponent + 64 - uint32(shift), hi<<shift | lo>>(64-shift)}
}

func (b burden) isLess(other burden) bool {
	return b.exponent < other.exponent || b.exponent == other.exponent && b.mantissa < other.mantissa
}

// plus drops the bits of the smaller one that are too low.
func (b burden) plus(other burden) burden {
	if b.isLess(other) {
		b, other = other, b
	}
	sum, carry := bits.Add64(b.mantissa, other.mantissa>>(b.exponent-other.exponent), 0)
	if carry == 1 {
		return burden{b.exponent + 1, sum>>1 | 1<<63}
	}
	return burden{b.exponent, sum}
}

// minus is never less than nothing.
func (b burden) minus(other burden) burden {
	if b.isLess(other) {
		return burden{}
	}
	rest := b.mantissa - other.mantissa>>(b.exponent-other.exponent)
	if rest == 0 {
		return burden{}
	}
	return normal(0, rest, b.exponent)
}

// over gives the burden for each of a weight.
func (b burden) over(weight uint32) burden {
	hi, rest := b.mantissa/uint64(weight), b.mantissa%uint64(weight)
	lo, _ := bits.Div64(rest, 0, uint64(weight))
	return normal(hi, lo, b.exponent-64)
}
