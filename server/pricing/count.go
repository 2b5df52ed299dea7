package pricing

import (
	"math/big"
	"slices"
	"strings"
)

// isPlainCount reports whether a unit is a number of things, such as "50 pages" or "1000 GPU-seconds".
// Before several words in the singular, a number that is not round may describe them, as in "96 well plate".
func isPlainCount(unitName string) bool {
	u := parseUnit(unitName)
	if u.hasUnclearNumber() || hasNumberedThing(unitName) || isOne(u.count) || !u.count.IsInt() {
		return false
	}
	startsWithCount := !isOne(parseUnit(splitWords(unitName)[0]).count)
	isPlural := strings.HasSuffix(unitName, "s")
	isUnambiguous := !u.hasDimension() && (len(u.things) == 1 || u.hasRoundCount())
	return startsWithCount && (isPlural || isUnambiguous)
}

// hasRoundCount reports whether the count is 100, 1000 or a higher power of ten.
func (u unit) hasRoundCount() bool {
	zeros, ok := strings.CutPrefix(u.count.RatString(), "100")
	return ok && strings.Trim(zeros, "0") == ""
}

// scalePrefixes begin the names of measures that count multiples.
var scalePrefixes = []struct {
	text  string
	scale int64
}{{"k", 1e3}, {"m", 1e6}, {"kilo", 1e3}, {"mega", 1e6}, {"giga", 1e9}, {"thousand", 1e3}, {"million", 1e6}}

// impliedScale returns the multiple that a measure's name suggests, as calls_1k and mtokens do, or nil.
// The "m" of "messages" is none, because no known noun follows it.
func impliedScale(name string, priced unit) *big.Rat {
	nouns := unit{things: slices.Concat(priced.things, []string{"op", "request", "tok", "token", "msg"})}
	for _, word := range splitWords(name) {
		parsed := parseUnit(word)
		if parsed.hasRoundCount() {
			return parsed.count
		}
		if parsed.namesOnly(priced) { // such as "megabytes", or the price's own noun
			continue
		}
		for _, prefix := range scalePrefixes {
			rest, hasPrefix := strings.CutPrefix(strings.ToLower(word), prefix.text)
			if hasPrefix && (len(prefix.text) > 1 || parseUnit(rest).namesOnly(nouns)) {
				return big.NewRat(prefix.scale, 1)
			}
		}
	}
	return nil
}
