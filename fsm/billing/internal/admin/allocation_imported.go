package admin

import (
	"cmp"
	"math/big"
	"strings"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/proto/fault"
)

// An allocation (a grant of money for a period) that was imported keeps the facts of the import in its description. The
// description either ends with a mark such as "(imported: AWARD; 12.50 used)", or begins with SlurmBalancePrefix.

const (
	// textOnlyFormat is the first format that keeps the facts of an import when a description is edited.
	textOnlyFormat = 6
	// SlurmBalancePrefix begins the description of an allocation that was imported from Slurm.
	SlurmBalancePrefix = funds.SlurmBalancePrefix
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

// ParseImportNote reads the description of any allocation.
func ParseImportNote(description string) ImportNote {
	match := funds.ImportMark.FindStringSubmatch(description)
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

// setDescription changes an allocation's description, unless the new description is empty. The facts of the import are
// kept, unless the new description has the mark of a different import.
func setDescription(tx *command.Tx, a *funds.Allocation, description string) error {
	if description == "" || description == a.Description || tx.Format < textOnlyFormat {
		a.Description = cmp.Or(description, a.Description)
		return nil
	}
	present, wanted := ParseImportNote(a.Description), ParseImportNote(description)
	switch {
	case wanted.Award != "" && wanted.Award == present.Award && wanted.Used == present.Used:
		// The mark is unchanged, so only the text was edited.
		a.ImportedAs = cmp.Or(a.ImportedAs, a.Description)
	case wanted.Award != "":
		// The mark is new. An import may shorten the text to make room for its mark, which is not an edit.
		keepsText := strings.HasPrefix(present.Text, wanted.Text)
		if !keepsText || present.Award == "" {
			a.ImportedAs = ""
		}
	case present.Award != "":
		// The new description has no mark, so the present mark is appended to it.
		present.Text = strings.TrimSpace(description)
		description = present.String()
		if excess := len(description) - schema.MaxLabel; excess > 0 {
			return fault.Invalid.New(`description is too long: %d bytes given, and the limit for allocation %s is %d, because the "(imported: ...)" suffix is kept`,
				len(present.Text), a.Name(), max(0, len(present.Text)-excess)).With("field", "description")
		}
		a.ImportedAs = cmp.Or(a.ImportedAs, a.Description)
	case strings.HasPrefix(a.Description, SlurmBalancePrefix):
		a.ImportedAs = cmp.Or(a.ImportedAs, a.Description)
	}
	a.Description = description
	return nil
}

// inheritedImport returns the ImportedAs for an allocation's renewal. The renewal of a Slurm balance still stands for
// the same Slurm account, but the renewal of a portal's award is not that award.
func inheritedImport(a *funds.Allocation) string {
	if ParseImportNote(a.Description).Award != "" {
		return ""
	}
	return a.ImportedAs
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
