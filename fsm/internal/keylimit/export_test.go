package keylimit

import (
	"maps"
	"slices"
)

// CallNames returns the calls that some limited key may make.
func CallNames() []string { return slices.Sorted(maps.Keys(calls)) }
