package funds

import (
	"regexp"
	"strings"
)

// SlurmBalancePrefix begins the description of an allocation that was imported from Slurm.
const SlurmBalancePrefix = "Balance of the Slurm account "

// ImportMark ends the description of a portal's award. Renewals depend on it: change it only with a new format.
var ImportMark = regexp.MustCompile(`\(imported: ([^();]+)(?:; (\d+(?:\.\d+)?) used)?\)$`)

// IsImported reports whether the allocation stands for a portal's award or a Slurm balance.
func (a *Allocation) IsImported() bool {
	return a.ImportedAs != "" || strings.HasPrefix(a.Description, SlurmBalancePrefix) || ImportMark.MatchString(a.Description)
}
