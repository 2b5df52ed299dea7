package funds

import (
	"regexp"
	"strings"
)

// SlurmBalancePrefix begins the description of an allocation that was imported from Slurm.
const SlurmBalancePrefix = "Balance of the Slurm account "

// ImportMark matches the suffix that marks the description of an allocation as imported from another portal, such as
// "(imported: AWARD; 12.50 used)". Renewals depend on the pattern, so change it only with a new format.
var ImportMark = regexp.MustCompile(`\(imported: ([^();]+)(?:; (\d+(?:\.\d+)?) used)?\)$`)

// IsImported reports whether the allocation stands for a portal's award or a Slurm balance.
func (a *Allocation) IsImported() bool {
	return a.ImportedAs != "" || strings.HasPrefix(a.Description, SlurmBalancePrefix) || ImportMark.MatchString(a.Description)
}
