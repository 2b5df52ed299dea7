package sheet

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"sync"
)

// The values of --decimal.
const (
	Point = "point"
	Comma = "comma"
)

// ErrNoNumber means that a cell is no number. The caller says what it expected.
var ErrNoNumber = errors.New("not a number")

var (
	plainNumber   = lazyRegexp(`^[-+]?(\d{1,40}\.?\d{0,40}|\.\d{1,40})([eE][-+]?\d{1,2})?$`)
	localNumber   = lazyRegexp(`^[0-9][0-9.,' ]{0,60}$`)
	groupedDigits = lazyRegexp(`^(\d+|[1-9]\d{0,2}( \d{3})+)$`)
	twoReadings   = lazyRegexp(`^[-+]?[1-9]\d{0,2}[.,]\d{3}$`)
	longFraction  = lazyRegexp(`[.,]\d{12}`)
	shortened     = lazyRegexp(`^\d([.,]\d+)?E\+\d+$`)
	asciiSpaces   = strings.NewReplacer("\u00a0", " ", "\u202f", " ", "\u2009", " ", "’", "'")
	groupSpaces   = strings.NewReplacer(".", " ", ",", " ", "'", " ")
)

// lazyRegexp compiles a pattern at its first use, because most commands read no sheet.
func lazyRegexp(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

// ASCIISpaces replaces typographic spaces and apostrophes, such as those between thousands, by those of ASCII.
func ASCIISpaces(cell string) string { return asciiSpaces.Replace(cell) }

// IsPlainNumber reports whether a cell is a number as programs write it, such as -1234.5 or 1.6E-11.
func IsPlainNumber(cell string) bool { return plainNumber().MatchString(cell) }

// IsAmbiguous reports whether a number is like 1.250 or 1,250.
func IsAmbiguous(cell string) bool { return twoReadings().MatchString(cell) }

// IsLongFraction reports whether a number has twelve or more decimals, as when a spreadsheet saves 1/3. Nobody types so
// many decimals, so the caller may round the number.
func IsLongFraction(cell string) bool { return longFraction().MatchString(cell) }

// IsShortened reports whether a cell is like 1.23E+11, which is all that a spreadsheet saves of a long id.
func IsShortened(cell string) bool {
	return strings.Contains(cell, "E+") && shortened().MatchString(cell)
}

// ParseNumber reads a number in the style of any country. decimal is Point, Comma, or empty if it is not known.
func ParseNumber(cell, decimal string) (*big.Rat, error) {
	if decimal == "" && IsAmbiguous(cell) {
		return nil, fmt.Errorf("%q is ambiguous: give --decimal point or --decimal comma", cell)
	}
	if decimal != Comma && IsPlainNumber(cell) {
		n, _ := new(big.Rat).SetString(cell)
		return n, nil
	}
	unsigned, isNegative := strings.CutPrefix(ASCIISpaces(cell), "-")
	if !localNumber().MatchString(unsigned) {
		return nil, ErrNoNumber
	}
	whole, fraction := unsigned, "0"
	if mark := markIn(unsigned, decimal); mark != "" && strings.Contains(unsigned, mark) {
		whole, fraction, _ = strings.Cut(unsigned, mark)
	}
	whole = groupSpaces.Replace(whole)
	if !groupedDigits().MatchString(whole) || fraction == "" || strings.Trim(fraction, "0123456789") != "" {
		return nil, ErrNoNumber
	}
	n, _ := new(big.Rat).SetString(strings.ReplaceAll(whole, " ", "") + "." + fraction)
	if isNegative {
		n.Neg(n)
	}
	return n, nil
}

// markIn returns a number's decimal mark. If decimal is not known, that is the last point or comma, provided that this
// character occurs only once. So 1.234,5 has a decimal comma, and 1.234.567 has no decimals.
func markIn(number, decimal string) string {
	switch decimal {
	case Point:
		return "."
	case Comma:
		return ","
	}
	if last := strings.LastIndexAny(number, ".,"); last >= 0 && strings.Count(number, number[last:last+1]) == 1 {
		return number[last : last+1]
	}
	return ""
}

// ShowDecimalPoint reports whether one of the cells is a number only with a decimal point, and none only with a comma.
func ShowDecimalPoint(cells []string) bool {
	found := false
	for _, cell := range cells {
		if !strings.ContainsAny(cell, ".,") {
			continue
		}
		_, errPoint := ParseNumber(cell, Point)
		_, errComma := ParseNumber(cell, Comma)
		if errComma == nil && errPoint != nil {
			return false
		}
		found = found || errPoint == nil && errComma != nil
	}
	return found
}
