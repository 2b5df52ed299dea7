package selector

import (
	"slices"
	"strings"

	"acquired/proto/fault"
)

// MaxContaining limits the text that a list searches for, in bytes.
const MaxContaining = 1024

// Containing is the field "containing" of a list's request, in lower case. The zero value matches everything.
type Containing string

// ParseContaining checks the text that a list searches for.
func ParseContaining(text string) (Containing, error) {
	if len(text) > MaxContaining {
		return "", fault.Invalid.New("the text to search for has %d bytes, and the limit is %d", len(text), MaxContaining)
	}
	return Containing(strings.ToLower(text)), nil
}

// Matches reports whether one of the texts contains c, in any letter case.
func (c Containing) Matches(texts ...string) bool {
	return c == "" || slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(text), string(c)) })
}
