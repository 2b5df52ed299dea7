// Package input has the rules for numbers, names and page sizes that several domains share. Commands
// depend on their results, so changing one requires a new format.
package input

import (
	"strings"

	"acquired/proto/fault"
)

// IsDigits reports whether s consists of one or more ASCII digits.
func IsDigits(s string) bool {
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return s != ""
}

// IsIDByte reports whether c is allowed in an id that a caller chooses.
func IsIDByte(c byte) bool {
	switch {
	case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		return true
	}
	switch c {
	case '.', '_', '~', ':', '/', '@', '+', '-':
		return true
	}
	return false
}

// LowerASCII returns the text with A to Z in lower case. It leaves other letters alone, because some
// of them have an ASCII letter as their lower case.
func LowerASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, text)
}

// PageSize returns the page size for a request's limit. Zero selects the default.
func PageSize(limit, defaultSize, maxSize uint32) (int, error) {
	switch {
	case limit == 0:
		return int(defaultSize), nil
	case limit > maxSize:
		return 0, fault.Invalid.New("invalid limit %d: the page size must be 1 to %d lines (the default is %d)", limit, maxSize, defaultSize)
	}
	return int(limit), nil
}
