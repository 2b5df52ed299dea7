package schema

import (
	"cmp"
	"math/big"
	"strings"

	"acquired/fsm/core/input"
	"acquired/fsm/core/money"
)

// FormatSigned formats minor units with all digits of their asset, such as "-12.50".
func FormatSigned(n *big.Int, scale uint8) string {
	// Most amounts fit in 64 bits, and can be formatted without a big.Rat.
	if n.IsUint64() {
		return money.FromBig(n).Format(scale)
	}
	return new(big.Rat).SetFrac(n, Pow10(int(scale))).FloatString(int(scale))
}

// FormatDecimal shows a number with at most 18 digits after the point.
func FormatDecimal(r *big.Rat) string { return TrimZeros(r.FloatString(18)) }

// TrimZeros removes trailing zeros after the decimal point, and the point itself if no digits follow it.
func TrimZeros(s string) string {
	if !strings.Contains(s, ".") {
		return s
	}
	end := len(s)
	for end > 0 && s[end-1] == '0' {
		end--
	}
	if end > 0 && s[end-1] == '.' {
		end--
	}
	return s[:end]
}

// MaxQuantityLength is how long a quantity can be as decimal text, in bytes.
const MaxQuantityLength = 50

// IsDecimal reports whether a text is a number such as "-12.5".
func IsDecimal(s string) bool {
	whole, fraction, pointed := strings.Cut(strings.TrimPrefix(s, "-"), ".")
	return len(s) <= MaxQuantityLength && input.IsDigits(whole) && (!pointed || input.IsDigits(fraction))
}

// ParseMinorUnits reads an amount that was formatted with all digits of its asset. The empty text is 0.
func ParseMinorUnits(amount string) *big.Int {
	n, _ := new(big.Int).SetString(cmp.Or(strings.Replace(amount, ".", "", 1), "0"), 10)
	return n
}
