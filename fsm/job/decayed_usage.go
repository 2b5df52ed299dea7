package job

import (
	"math/bits"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
)

// decayedUsage is a total of fair-share usage, in which the weight of past usage halves every halfLife.
//
// Instead of shrinking all stored totals as time passes, new usage is scaled up: it counts twice as
// much after each half-life. The order of two totals therefore changes only when one is updated, and
// they can be used in table keys.
//
// The value is mantissa × 2^exponent, computed with integers so that it is deterministic. The top bit
// of the mantissa is set, except in the zero value, which means no usage.
type decayedUsage struct {
	exponent uint32
	mantissa uint64
}

func (u *decayedUsage) fields(f kv.Fields) kv.Fields { return f.Uint32(&u.exponent).Uint(&u.mantissa) }

const (
	halfLife = 7 * day
	// Within a half-life, the scale factor grows linearly in stepsPerHalfLife steps.
	stepsPerHalfLife = 1024
	// exponentBias keeps exponents positive.
	exponentBias = 1024
)

// usageAt scales an amount by the log time at which it was used.
func usageAt(used money.Amount, now int64) decayedUsage {
	u := normalizeUsage(used.Hi, used.Lo, exponentBias)
	if u.mantissa == 0 {
		return u
	}
	now = max(now, 0)
	halfLives := uint32(now / halfLife)
	step := uint64(now % halfLife / (halfLife / stepsPerHalfLife))
	hi, lo := bits.Mul64(u.mantissa, stepsPerHalfLife+step)
	return normalizeUsage(hi, lo, u.exponent+halfLives)
}

// normalizeUsage returns (hi × 2^64 + lo) × 2^exponent, truncated to its 64 most significant bits.
func normalizeUsage(hi, lo uint64, exponent uint32) decayedUsage {
	if hi == 0 {
		if lo == 0 {
			return decayedUsage{}
		}
		hi, lo = lo, 0
		exponent -= 64
	}
	shift := bits.LeadingZeros64(hi)
	return decayedUsage{exponent: exponent + 64 - uint32(shift), mantissa: hi<<shift | lo>>(64-shift)}
}

func (u decayedUsage) isLess(other decayedUsage) bool {
	return u.exponent < other.exponent || u.exponent == other.exponent && u.mantissa < other.mantissa
}

// plus returns u + other, dropping the low bits that do not fit the mantissa.
func (u decayedUsage) plus(other decayedUsage) decayedUsage {
	if u.isLess(other) {
		u, other = other, u
	}
	aligned := other.mantissa >> (u.exponent - other.exponent)
	sum, carry := bits.Add64(u.mantissa, aligned, 0)
	if carry == 1 {
		return decayedUsage{exponent: u.exponent + 1, mantissa: sum>>1 | 1<<63}
	}
	return decayedUsage{exponent: u.exponent, mantissa: sum}
}

// minus returns u - other, or zero if other is larger.
func (u decayedUsage) minus(other decayedUsage) decayedUsage {
	if u.isLess(other) {
		return decayedUsage{}
	}
	aligned := other.mantissa >> (u.exponent - other.exponent)
	rest := u.mantissa - aligned
	if rest == 0 {
		return decayedUsage{}
	}
	return normalizeUsage(0, rest, u.exponent)
}

// dividedBy returns u / weight. The weight must not be 0.
func (u decayedUsage) dividedBy(weight uint32) decayedUsage {
	hi, rest := u.mantissa/uint64(weight), u.mantissa%uint64(weight)
	lo, _ := bits.Div64(rest, 0, uint64(weight))
	return normalizeUsage(hi, lo, u.exponent-64)
}
