package drive

import (
	"slices"
	"strings"

	"acquired/fsm/core/kv"
)

// tally holds the space totals of a file, or of everything below a folder. Its methods return new values, because
// records share their slices.
type tally struct {
	// files and bytes count current versions only.
	files, bytes uint64
	// rows counts versions and folders.
	rows uint64
	// tiers has the bytes of all versions, sorted by tier and without zeros.
	tiers []tierBytes
}

type tierBytes struct {
	tier  string
	bytes uint64
}

func (t *tally) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&t.files, &t.bytes, &t.rows), &t.tiers, maxTiers, func(t *tierBytes, f kv.Fields) kv.Fields {
		return f.Text(&t.tier).Uint(&t.bytes)
	})
}

// storageTally returns the tally of one version or upload: one row, and its bytes in a tier. It excludes files and
// bytes, which count only current versions.
func storageTally(tier string, size uint64) tally {
	return tally{rows: 1}.plus(tally{tiers: []tierBytes{{tier, size}}})
}

func (t tally) plus(other tally) tally {
	sum := tally{files: t.files + other.files, bytes: t.bytes + other.bytes, rows: t.rows + other.rows}
	sum.tiers = slices.Clone(t.tiers)
	for _, more := range other.tiers {
		i, found := slices.BinarySearchFunc(sum.tiers, more.tier, func(t tierBytes, tier string) int { return strings.Compare(t.tier, tier) })
		if !found {
			sum.tiers = slices.Insert(sum.tiers, i, tierBytes{tier: more.tier})
		}
		sum.tiers[i].bytes += more.bytes
		if sum.tiers[i].bytes == 0 {
			sum.tiers = slices.Delete(sum.tiers, i, i+1)
		}
	}
	return sum
}

// negated returns -t. The counters are unsigned and wrap around, so adding the result subtracts t.
func (t tally) negated() tally {
	n := tally{files: -t.files, bytes: -t.bytes, rows: -t.rows, tiers: slices.Clone(t.tiers)}
	for i := range n.tiers {
		n.tiers[i].bytes = -n.tiers[i].bytes
	}
	return n
}

func (t tally) minus(other tally) tally { return t.plus(other.negated()) }

func (t tally) equal(other tally) bool {
	return t.files == other.files && t.bytes == other.bytes && t.rows == other.rows && slices.Equal(t.tiers, other.tiers)
}

func (t tally) inTier(tier string) uint64 {
	if i := slices.IndexFunc(t.tiers, func(t tierBytes) bool { return t.tier == tier }); i >= 0 {
		return t.tiers[i].bytes
	}
	return 0
}

func (t tally) inAllTiers() (bytes uint64) {
	for _, one := range t.tiers {
		bytes += one.bytes
	}
	return bytes
}
