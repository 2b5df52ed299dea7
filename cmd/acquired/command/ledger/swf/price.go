package swf

import (
	"math/big"
	"math/bits"
	"strings"

	"acquired/proto/fault"
)

const (
	// maxPriceText is in bytes.
	maxPriceText = 60
	// maxPriceFraction is in digits.
	maxPriceFraction = 18
	secondsPerHour   = 3600
)

// MaxCharged returns the most that an account can be charged: 2^103-1 minor units.
func MaxCharged() *big.Int { return new(big.Int).Set(maxCharged) }

var maxCharged = new(big.Int).Sub(new(big.Int).Lsh(big.NewInt(1), 103), big.NewInt(1))

// Price is the exact cost of a core-hour. The zero value is free of charge.
type Price struct {
	// perCoreSecond is in minor units; nil is zero.
	perCoreSecond *big.Rat
}

// ParsePrice parses the decimal price of a core-hour, in an asset of the given scale. A price may be finer
// than the minor unit: "0.0005" at scale 2 is a twentieth of a cent. It can have at most 18 decimal places and
// 60 bytes. The error is a fault.Invalid.
func ParsePrice(s string, scale uint8) (Price, error) {
	whole, fraction, pointed := strings.Cut(s, ".")
	switch {
	case s == "":
		return Price{}, fault.Invalid.New("price is empty: expected a number such as 0.05")
	case len(s) > maxPriceText:
		return Price{}, fault.Invalid.New("price is too long: it has %d bytes, and the limit is %d", len(s), maxPriceText)
	case s[0] == '-':
		return Price{}, fault.Invalid.New("price %q must not be negative", s)
	case !onlyDigits(whole), pointed && !onlyDigits(fraction):
		return Price{}, fault.Invalid.New(`price %q must be digits 0-9 with at most one ".", and a digit on both sides of it`, s)
	case len(whole) > 1 && whole[0] == '0':
		return Price{}, fault.Invalid.New("price %q must not have leading zeros", s)
	case len(fraction) > maxPriceFraction:
		return Price{}, fault.Invalid.New("price %q has %d decimals, and the limit is %d",
			s, len(fraction), maxPriceFraction)
	}
	digits, _ := new(big.Int).SetString(whole+fraction, 10)
	numerator := digits.Mul(digits, powerOfTen(int(scale)))
	denominator := powerOfTen(len(fraction))
	denominator.Mul(denominator, big.NewInt(secondsPerHour))
	return Price{perCoreSecond: new(big.Rat).SetFrac(numerator, denominator)}, nil
}

// onlyDigits reports whether s consists of one or more digits.
func onlyDigits(s string) bool {
	return s != "" && strings.Trim(s, "0123456789") == ""
}

func powerOfTen(exponent int) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(exponent)), nil)
}

// Total returns the cost of the core-seconds in minor units, rounded down only once, at the end. The caller owns the
// result.
func (p Price) Total(coreSeconds uint64) *big.Int {
	total := new(big.Int)
	if p.perCoreSecond == nil {
		return total
	}
	total.Mul(total.SetUint64(coreSeconds), p.perCoreSecond.Num())
	return total.Quo(total, p.perCoreSecond.Denom())
}

// Most is like Total, but rounds up, so no Meter charges more for the same core-seconds. The caller owns the
// result.
func (p Price) Most(coreSeconds uint64) *big.Int {
	most := new(big.Int)
	if p.perCoreSecond == nil {
		return most
	}
	most.Mul(most.SetUint64(coreSeconds), p.perCoreSecond.Num())
	rest := new(big.Int)
	most.QuoRem(most, p.perCoreSecond.Denom(), rest)
	if rest.Sign() > 0 {
		most.Add(most, big.NewInt(1))
	}
	return most
}

// IsZero reports whether the price is zero.
func (p Price) IsZero() bool { return p.perCoreSecond == nil || p.perCoreSecond.Sign() == 0 }

// Equal reports whether two prices are equal.
func (p Price) Equal(other Price) bool {
	if p.IsZero() || other.IsZero() {
		return p.IsZero() == other.IsZero()
	}
	return p.perCoreSecond.Cmp(other.perCoreSecond) == 0
}

// Meter charges one user for a sequence of jobs. It carries each rounded-off fraction over to the next charge,
// so the charges add up to exactly Price.Total of all the core-seconds. It is not safe for concurrent use.
type Meter struct {
	price       Price
	coreSeconds uint64
	charged     *big.Int
}

// NewMeter returns a meter that has charged nothing.
func NewMeter(price Price) *Meter { return ResumeMeter(price, 0, new(big.Int)) }

// ResumeMeter returns a meter that has already charged the given amount for the given core-seconds.
func ResumeMeter(price Price, coreSeconds uint64, charged *big.Int) *Meter {
	return &Meter{price, coreSeconds, new(big.Int).Set(charged)}
}

// Charge adds a job's core-seconds, and returns its charge in minor units, which may be zero. If the
// core-seconds would exceed 2^64-1, or the total 2^103-1, it returns a fault.Invalid and charges nothing.
func (m *Meter) Charge(coreSeconds uint64) (*big.Int, error) {
	after, carry := bits.Add64(m.coreSeconds, coreSeconds, 0)
	if carry != 0 {
		return nil, fault.Invalid.New("core-seconds overflow: adding %d to %d exceeds the limit of 2^64-1",
			coreSeconds, m.coreSeconds)
	}
	total := m.price.Total(after)
	if total.Cmp(maxCharged) > 0 {
		return nil, fault.Invalid.New("charge overflows: %d core-seconds cost more than 2^103-1 minor units", after)
	}
	charge := total.Sub(total, m.charged)
	if charge.Sign() < 0 {
		charge.SetInt64(0)
	}
	m.coreSeconds = after
	m.charged.Add(m.charged, charge)
	return charge, nil
}

// CoreSeconds returns the core-seconds charged so far. Price.Total of them is the sum of the charges.
func (m *Meter) CoreSeconds() uint64 { return m.coreSeconds }

// FormatMinor formats minor units with scale decimal places: 1250 is "12.50" at scale 2.
func FormatMinor(n *big.Int, scale uint8) string {
	digits := new(big.Int).Abs(n).String()
	if missing := int(scale) + 1 - len(digits); missing > 0 {
		digits = strings.Repeat("0", missing) + digits
	}
	point := len(digits) - int(scale)
	text := digits[:point]
	if scale > 0 {
		text += "." + digits[point:]
	}
	if n.Sign() < 0 {
		return "-" + text
	}
	return text
}
