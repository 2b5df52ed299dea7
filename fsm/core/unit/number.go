package unit

import (
	"strings"
	"unicode/utf8"
)

const (
	digits = "0123456789"
	// separators may stand between thousands: a comma, an apostrophe, and the spaces of typesetting.
	separators = ",' \u00a0\u2009\u202f"
	// maxText bounds the arithmetic that one input can cause.
	maxText = 400
)

// splitNumber returns the plain decimal number at the start of a text, and the words after it. A
// separator must be followed by exactly three digits, so that "1,5" is never read as 15.
func splitNumber(text string) (number, rest string, ok bool) {
	rest = strings.TrimSpace(text)
	if len(rest) > maxText {
		return "", "", false
	}
	sign := ""
	if positive, negative := strings.CutPrefix(rest, "-"); negative {
		sign, rest = "-", positive
	}
	number, rest = cutDigits(rest)
	if number == "" {
		return "", "", false
	}
	// Thousands separators can follow only a first group of one to three digits without a leading zero.
	mayGroup := len(number) <= 3 && number[0] != '0'
	for mayGroup {
		separator, size := utf8.DecodeRuneInString(rest)
		thousands, after := cutDigits(rest[size:])
		if !strings.ContainsRune(separators, separator) || len(thousands) != 3 {
			break
		}
		number, rest = number+thousands, after
	}
	if after, hasPoint := strings.CutPrefix(rest, "."); hasPoint {
		var fraction string
		if fraction, rest = cutDigits(after); fraction == "" {
			return "", "", false
		}
		number += "." + fraction
	}
	rest = strings.TrimSpace(rest)
	// A leftover digit or separator means that the number is malformed, as in "1,5".
	if rest != "" && strings.ContainsAny(rest[:1], digits+",.'") {
		return "", "", false
	}
	return sign + number, rest, true
}

func cutDigits(text string) (leading, rest string) {
	rest = strings.TrimLeft(text, digits)
	return text[:len(text)-len(rest)], rest
}

// group puts commas between the thousands of a decimal number. It leaves any other text alone.
func group(number string) string {
	start := len(number) - len(strings.TrimPrefix(number, "-"))
	whole, _ := cutDigits(number[start:])
	for end := start + len(whole) - 3; end > start; end -= 3 {
		number = number[:end] + "," + number[end:]
	}
	return number
}

// trimZeros removes the zeros at the end of a fraction.
func trimZeros(number string) string {
	if !strings.Contains(number, ".") {
		return number
	}
	return strings.TrimSuffix(strings.TrimRight(number, "0"), ".")
}

func withUnit(number, name string) string {
	if name == "" || number == "" {
		return number
	}
	return number + " " + name
}
