package money

import (
	"cmp"
	"math/big"
	"math/bits"
	"strings"

	"acquired/fsm/core/input"
	"acquired/proto/fault"
)

// Amount is a quantity of an asset in its minor unit, such as cents. It is an unsigned 128-bit integer, Hi ×
// 2^64 + Lo. The zero value is zero, and amounts can be compared with ==.
type Amount struct{ Hi, Lo uint64 }

// Max, 2^103 - 1, is the largest amount that Parse accepts and that an account's counter can hold. It must not
// be modified.
var Max = Amount{Hi: 1<<39 - 1, Lo: 1<<64 - 1}

// maxTextLength is the length limit of an amount, in bytes. It fits Max at every scale up to 58.
const maxTextLength = 60

// Parse converts a decimal string to an amount. The scale is the asset's number of decimal places, so "12.5" at
// scale 2 is 1250. Extra decimal places are rejected, even if they are zeros, because the caller probably means
// another asset. The error is a fault.Invalid.
func Parse(s string, scale uint8) (Amount, error) { return ParseUpTo(Max, s, scale) }

// ParseUpTo is like Parse, but with a different maximum.
func ParseUpTo(limit Amount, s string, scale uint8) (Amount, error) {
	whole, fraction, err := splitAmount(s, scale)
	if err != nil {
		return Amount{}, err
	}
	var amount Amount
	for i := range len(whole) + int(scale) {
		var digit byte
		fractionIndex := i - len(whole)
		switch {
		case fractionIndex < 0:
			digit = whole[i] - '0'
		case fractionIndex < len(fraction):
			digit = fraction[fractionIndex] - '0'
		}
		var ok bool
		amount, ok = amount.appendDigit(digit, limit)
		if !ok {
			return Amount{}, fault.Invalid.New("amount %q is too large: the maximum is %s", s, limit.Format(scale))
		}
	}
	return amount, nil
}

// splitAmount validates a decimal string, and returns the digits before and after the point.
func splitAmount(s string, scale uint8) (whole, fraction string, err error) {
	whole, fraction, hasPoint := strings.Cut(s, ".")
	switch {
	case s == "":
		return "", "", fault.Invalid.New("amount is empty: use a number such as 12 or 12.50")
	case len(s) > maxTextLength:
		return "", "", fault.Invalid.New("amount is %d bytes long, at most %d are allowed", len(s), maxTextLength)
	case s[0] == '-':
		return "", "", fault.Invalid.New("amount %q must not be negative", s)
	case !input.IsDigits(whole), hasPoint && !input.IsDigits(fraction):
		return "", "", fault.Invalid.New("amount %q must be a plain decimal number, such as 12 or 12.50", s)
	case len(whole) > 1 && whole[0] == '0':
		return "", "", fault.Invalid.New("amount %q must not have leading zeros", s)
	case len(fraction) > int(scale):
		return "", "", fault.Invalid.New("amount %q has too many decimal places: it has %d, but at most %[4]d are allowed (scale %[3]d)",
			s, len(fraction), scale, scale)
	}
	return whole, fraction, nil
}

// Check returns a fault.Invalid if s is not a well-formed amount at any scale. It does not check the amount's
// size.
func Check(s string) error {
	_, _, err := splitAmount(s, maxTextLength)
	return err
}

// appendDigit returns 10a + digit. ok is false if that exceeds the limit.
func (a Amount) appendDigit(digit byte, limit Amount) (result Amount, ok bool) {
	mulOverflow, hi := bits.Mul64(a.Hi, 10)
	mulCarry, lo := bits.Mul64(a.Lo, 10)
	lo, addCarry := bits.Add64(lo, uint64(digit), 0)
	hi, addOverflow := bits.Add64(hi, mulCarry, addCarry)
	result = Amount{Hi: hi, Lo: lo}
	return result, mulOverflow == 0 && addOverflow == 0 && result.Cmp(limit) <= 0
}

// divideBy10 returns a / 10 and the remainder.
func (a Amount) divideBy10() (quotient Amount, digit byte) {
	hi, rest := a.Hi/10, a.Hi%10
	lo, rest := bits.Div64(rest, a.Lo, 10)
	return Amount{Hi: hi, Lo: lo}, byte(rest)
}

// Format returns the canonical decimal string, which has exactly scale decimal places: "12.50" at scale 2 and
// "12" at scale 0. Parse accepts the result for amounts up to Max and scales up to 58.
func (a Amount) Format(scale uint8) string {
	return string(a.AppendFormat(nil, scale))
}

// AppendFormat appends the result of Format to text.
func (a Amount) AppendFormat(text []byte, scale uint8) []byte {
	var buffer [39]byte // 2^128 - 1 has 39 digits.
	first := len(buffer)
	for !a.IsZero() {
		var digit byte
		a, digit = a.divideBy10()
		first--
		buffer[first] = '0' + digit
	}
	digits := buffer[first:]
	wholeDigits := max(0, len(digits)-int(scale))
	if wholeDigits == 0 {
		text = append(text, '0')
	}
	text = append(text, digits[:wholeDigits]...)
	if scale == 0 {
		return text
	}
	text = append(text, '.')
	for range int(scale) - len(digits) {
		text = append(text, '0')
	}
	return append(text, digits[wholeDigits:]...)
}

// IsZero reports whether a is zero.
func (a Amount) IsZero() bool { return a == Amount{} }

// Cmp returns -1 if a < b, 0 if a == b, and 1 if a > b.
func (a Amount) Cmp(b Amount) int {
	return cmp.Or(cmp.Compare(a.Hi, b.Hi), cmp.Compare(a.Lo, b.Lo))
}

// Add returns a + b. If that overflows 128 bits, ok is false and sum is meaningless.
func (a Amount) Add(b Amount) (sum Amount, ok bool) {
	lo, carry := bits.Add64(a.Lo, b.Lo, 0)
	hi, carry := bits.Add64(a.Hi, b.Hi, carry)
	return Amount{Hi: hi, Lo: lo}, carry == 0
}

// Sub returns a - b. If b > a, ok is false and difference is meaningless.
func (a Amount) Sub(b Amount) (difference Amount, ok bool) {
	lo, borrow := bits.Sub64(a.Lo, b.Lo, 0)
	hi, borrow := bits.Sub64(a.Hi, b.Hi, borrow)
	return Amount{Hi: hi, Lo: lo}, borrow == 0
}

// Big returns the amount as a big.Int, for arithmetic beyond 128 bits.
func (a Amount) Big() *big.Int {
	if a.Hi == 0 {
		return new(big.Int).SetUint64(a.Lo)
	}
	n := new(big.Int).SetUint64(a.Hi)
	return n.Or(n.Lsh(n, 64), new(big.Int).SetUint64(a.Lo))
}

// FromBig is the inverse of Big. n must be non-negative and fit in 128 bits.
func FromBig(n *big.Int) Amount {
	if n.IsUint64() {
		return Amount{Lo: n.Uint64()}
	}
	low := new(big.Int).And(n, new(big.Int).SetUint64(1<<64-1))
	return Amount{Hi: new(big.Int).Rsh(n, 64).Uint64(), Lo: low.Uint64()}
}

// Signed is an amount that may be negative, such as a balance. The zero value is zero, and zero is never
// treated as negative.
type Signed struct {
	Negative bool
	Amount   Amount
}

// Net returns credits minus debits.
func Net(credits, debits Amount) Signed {
	if net, ok := credits.Sub(debits); ok {
		return Signed{Amount: net}
	}
	net, _ := debits.Sub(credits)
	return Signed{Negative: true, Amount: net}
}

// Cmp returns -1 if s < t, 0 if they are equal, and 1 if s > t.
func (s Signed) Cmp(t Signed) int {
	sNegative := s.Negative && !s.Amount.IsZero()
	tNegative := t.Negative && !t.Amount.IsZero()
	switch {
	case sNegative && tNegative:
		return t.Amount.Cmp(s.Amount)
	case sNegative:
		return -1
	case tNegative:
		return 1
	}
	return s.Amount.Cmp(t.Amount)
}

// Format is like Amount.Format, with a leading "-" if s is negative.
func (s Signed) Format(scale uint8) string {
	if !s.Negative || s.Amount.IsZero() {
		return s.Amount.Format(scale)
	}
	return string(s.Amount.AppendFormat([]byte{'-'}, scale))
}
