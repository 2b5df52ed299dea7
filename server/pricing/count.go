package pricing

import (
	"slices"
	"strings"
)

// isPlainCount reports whether a unit is a number of things, such as "50 pages" or "million input tokens".
// Before several words, a number that is not round may describe them, as in "96 well plate".
func isPlainCount(unitName string) bool {
	u := parseUnit(unitName)
	if u.hasDimension() || u.hasUnclearNumber() || hasNumberedThing(unitName) || isOne(u.count) || !u.count.IsInt() {
		return false
	}
	startsWithCount := !isOne(parseUnit(splitWords(unitName)[0]).count)
	return startsWithCount && (len(u.things) == 1 || u.hasRoundCount())
}

// hasRoundCount reports whether the count is 100, 1000 or a higher power of ten.
func (u unit) hasRoundCount() bool {
	zeros, ok := strings.CutPrefix(u.count.RatString(), "100")
	return ok && strings.Trim(zeros, "0") == ""
}

// statesScale reports whether a measure's name has a multiple, as calls_1k and mtokens have. The "m" of
// "messages" is none, because no known noun follows it.
func statesScale(name string, priced unit) bool {
	nouns := unit{things: slices.Concat(priced.things, []string{"op", "request", "tok", "token", "msg"})}
	for _, word := range splitWords(name) {
		if parseUnit(word).hasRoundCount() {
			return true
		}
		for _, prefix := range []string{"k", "m", "kilo", "mega", "giga", "thousand", "million"} {
			rest, hasPrefix := strings.CutPrefix(strings.ToLower(word), prefix)
			if hasPrefix && (len(prefix) > 1 || parseUnit(rest).namesOnly(nouns)) {
				return true
			}
		}
	}
	return false
}
