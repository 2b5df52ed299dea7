package cli

import (
	"strings"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/fsm/core/unit"
)

// sizeForm requires a unit: Slurm reads a bare number as megabytes, and other programs as bytes.
var sizeForm = argtype.LazyRegexp(`(?i)^\d[^a-z]*([KMGTPE]i?B?|B|bytes?)$`)

// groupedSize matches sizes whose comma separates thousands: whole bytes, and 1,000 to 1,023 of a unit as we print it.
var groupedSize = argtype.LazyRegexp(`\d ?(B|bytes)$|^1,0([01]\d|2[0-3]) [KMGTP]iB$`)

// ParseSize parses the size that a flag was given, such as 512M, 4GB or 1.1GiB, and returns it in
// bytes, rounded up. As in Slurm and Docker, every unit is a power of 1024.
func ParseSize(flag, s string) (uint64, error) {
	if !sizeForm().MatchString(s) {
		return 0, Usage("--%s %q is not a size with a unit, such as 512M, 4G or 1.5GiB", flag, s)
	}
	hasAmbiguousComma := mayHaveDecimalComma(s) && !groupedSize().MatchString(s)
	if mixesSeparators(s) || hasAmbiguousComma {
		return 0, Usage("--%s %q is ambiguous: write it without a comma, as in 1500M or 1.5G", flag, s)
	}
	size, err := unit.Bytes.Parse(strings.TrimRight(s, "iI")) // Kubernetes writes 4Gi
	if err != nil {
		return 0, Usage("--%s %v", flag, err)
	}
	return size, nil
}
