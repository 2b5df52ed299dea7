// Package unit writes quantities, amounts and prices for people, and reads what people type.
//
// Each parser accepts what its formatter writes. The API itself has only plain numbers.
package unit

import (
	"math/big"
	"slices"
	"strconv"
	"strings"

	"acquired/proto/fault"
)

// A Unit is what the whole numbers of a resource count: "bytes", a multiple such as "MiB", a name such
// as "cores", or nothing in particular.
type Unit string

// Bytes is the unit of storage.
const Bytes Unit = "bytes"

// MaxLength is the length of the longest unit, in bytes.
const MaxLength = 32

// sizes are the multiples of a byte. As in Slurm, each is 1024 times the one before, however it is spelt.
var sizes = []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"}

// sizeRank returns the position in sizes of a name such as "GiB", "GB" or "g".
func sizeRank(name string) (rank int, isSize bool) {
	name = strings.ToUpper(name)
	if name == "BYTES" || name == "BYTE" {
		return 0, true
	}
	rank = slices.IndexFunc(sizes, func(size string) bool {
		letter := size[:1]
		return name == strings.ToUpper(size) || name == letter || size != "B" && name == letter+"B"
	})
	return rank, rank >= 0
}

// sizeRatio returns the size at rank divided by the size at inRank. For example, it is 1024 for GiB and MiB.
func sizeRatio(rank, inRank int) *big.Rat {
	one := big.NewInt(1)
	return new(big.Rat).SetFrac(new(big.Int).Lsh(one, uint(10*rank)), new(big.Int).Lsh(one, uint(10*inRank)))
}

// Ratio returns how many of u make up one of the other unit, or nil if they measure different things. For example,
// Bytes.Ratio("KiB") is 1024.
func (u Unit) Ratio(other Unit) *big.Rat {
	own, isSize := sizeRank(string(u))
	rank, otherIsSize := sizeRank(string(other))
	switch {
	case isSize && otherIsSize:
		return sizeRatio(rank, own)
	case sameName(string(other), string(u)):
		return big.NewRat(1, 1)
	}
	return nil
}

// Check validates the name of a unit. The name must begin with a letter, so that a parser can separate it from the
// number before it.
func (u Unit) Check() error {
	isLetter := func(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' }
	isOther := func(r rune) bool { return !isLetter(r) && !strings.ContainsRune("0123456789 -/", r) }
	name := string(u)
	if name == "" {
		return nil
	}
	if len(name) > MaxLength || !isLetter(rune(name[0])) || strings.ContainsFunc(name, isOther) || strings.HasSuffix(name, " ") {
		return fault.Invalid.New("unit %s: it must begin with a letter, and have at most %d letters, digits, spaces, - and /, such as GiB or cores",
			fault.Quote(name), MaxLength)
	}
	return nil
}

// Format writes a quantity so that Parse returns it unchanged: "20 TiB", "1,024 cores".
func (u Unit) Format(n uint64) string {
	own, isSize := sizeRank(string(u))
	if !isSize {
		return withUnit(group(strconv.FormatUint(n, 10)), string(u))
	}
	// Use the largest size in which at most three decimals parse back to exactly n.
	for rank := largestRank(n, own); rank > own; rank-- {
		for decimals := range 4 {
			text := sizeText(n, own, rank, decimals)
			if parsed, err := u.Parse(text); err == nil && parsed == n {
				return text
			}
		}
	}
	return sizeText(n, own, own, 0)
}

// Round is Format, but rounds a size down to one decimal: "1.3 TiB".
func (u Unit) Round(n uint64) string {
	own, isSize := sizeRank(string(u))
	if !isSize {
		return u.Format(n)
	}
	return sizeText(n, own, largestRank(n, own), 1)
}

// largestRank returns the rank of the largest size in which n units of the given rank are at least 1.
func largestRank(n uint64, rank int) int {
	for ; n >= 1024 && rank < len(sizes)-1; n /= 1024 {
		rank++
	}
	return rank
}

// sizeText formats n units of sizes[own] in the unit sizes[rank], rounded down to the given number of decimals.
func sizeText(n uint64, own, rank, decimals int) string {
	shift := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimals)), nil)
	digits := new(big.Int).Mul(new(big.Int).SetUint64(n), shift)
	digits.Rsh(digits, uint(10*(rank-own)))
	number := new(big.Rat).SetFrac(digits, shift).FloatString(decimals)
	return withUnit(group(trimZeros(number)), sizes[rank])
}

// Parse parses a quantity, with or without its unit. A size may be given in any multiple of a byte. A fraction of a
// larger multiple, such as 1.1 GiB, is rounded up to a whole number of u.
func (u Unit) Parse(text string) (uint64, error) {
	number, typed, ok := splitNumber(text)
	if !ok || strings.HasPrefix(number, "-") {
		return 0, fault.Invalid.New("%s is not a quantity such as %s", fault.Quote(text), u.example())
	}
	value, _ := new(big.Rat).SetString(number)
	own, isSize := sizeRank(string(u))
	rank, typedSize := sizeRank(typed)
	switch {
	case typed == "" || !isSize && sameName(typed, string(u)):
	case isSize && typedSize:
		value.Mul(value, sizeRatio(rank, own))
		if rank > own && !value.IsInt() {
			below := new(big.Int).Quo(value.Num(), value.Denom())
			value.SetInt(below.Add(below, big.NewInt(1)))
		}
	case u == "":
		return 0, fault.Invalid.New("%s has a unit, but the resource has none: give a plain number", fault.Quote(text))
	default:
		return 0, fault.Invalid.New("%s has the wrong unit: give a quantity such as %s", fault.Quote(text), u.example())
	}
	if !value.IsInt() {
		return 0, fault.Invalid.New("%s is not a whole number%s", fault.Quote(text), u.messageSuffix())
	}
	if !value.Num().IsUint64() {
		return 0, fault.Invalid.New("%s is too large: the limit is 2^64 - 1%s", fault.Quote(text), u.messageSuffix())
	}
	return value.Num().Uint64(), nil
}

func (u Unit) messageSuffix() string {
	if u == "" {
		return ""
	}
	return " of " + string(u)
}

func (u Unit) example() string {
	if _, isSize := sizeRank(string(u)); isSize {
		return "500 GiB"
	}
	return withUnit("64", string(u))
}

// sameName reports whether two units differ only in case, or in the s of a plural.
func sameName(a, b string) bool {
	singular := func(name string) string { return strings.TrimSuffix(strings.ToLower(name), "s") }
	return b != "" && singular(a) == singular(b)
}

// FormatLimit is Format for a quota of the API, which may also be empty, "unlimited" or "none".
func (u Unit) FormatLimit(limit string) string {
	n, err := strconv.ParseUint(limit, 10, 64)
	if err != nil {
		return limit
	}
	return u.Format(n)
}

// ParseLimit is the inverse of FormatLimit.
func (u Unit) ParseLimit(text string) (string, error) {
	if word := strings.ToLower(strings.TrimSpace(text)); word == "" || word == "unlimited" || word == "none" {
		return word, nil
	}
	n, err := u.Parse(text)
	if err != nil {
		return "", err
	}
	return strconv.FormatUint(n, 10), nil
}
