package admin

import (
	"math/big"
	"regexp"
	"strings"
)

// ImportNote is the description of an allocation that was loaded from another portal. Such an
// allocation is granted only what was left of its award.
type ImportNote struct {
	// Text is the part for people.
	Text string
	// Award has the amount and the period in the other portal. A later import recognizes the allocation
	// by it. It is empty if the allocation was not imported.
	Award string
	// Used is the amount that was spent before the import, or empty.
	Used string
}

// importMark matches the end of what String returns. Renewals depend on it: change it only with a new format.
var importMark = regexp.MustCompile(`\(imported: ([^();]+)(?:; (\d+(?:\.\d+)?) used)?\)$`)

// ParseImportNote reads the description of any allocation.
func ParseImportNote(description string) ImportNote {
	match := importMark.FindStringSubmatch(description)
	if match == nil {
		return ImportNote{Text: description}
	}
	text := strings.TrimSuffix(description, match[0])
	return ImportNote{Text: strings.TrimSpace(text), Award: match[1], Used: match[2]}
}

// String returns the description of an imported allocation.
func (n ImportNote) String() string {
	mark := n.Award
	if n.Used != "" {
		mark += "; " + n.Used + " used"
	}
	return strings.TrimSpace(n.Text + " (imported: " + mark + ")")
}

// wholeAmount adds what was used before the import to what the allocation was granted.
func (n ImportNote) wholeAmount(granted string) string {
	sum, isAmount := new(big.Rat).SetString(granted)
	used, hasUsed := new(big.Rat).SetString(n.Used)
	if !isAmount || !hasUsed {
		return granted
	}
	return sum.Add(sum, used).FloatString(int(decimalsOf(granted)))
}

// decimalsOf returns the scale of an amount that was formatted with all digits of its asset.
func decimalsOf(amount string) uint8 {
	_, decimals, _ := strings.Cut(amount, ".")
	return uint8(len(decimals))
}
