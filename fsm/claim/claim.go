package claim

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/ledger"
	"acquired/proto/fault"
)

// Commands lists the commands and queries of the package.
var Commands command.Set

// Schema lists the tables of the package.
var Schema kv.Schema

// Limits of the package.
const (
	// MaxAmount is the largest amount of a resource that a claim or a counter can hold.
	MaxAmount = 1 << 62
	// MaxIDs is the maximum number of claims that one call places, keeps or releases.
	MaxIDs = 1000
	// MaxItems is the maximum number of resources in a claim, and of parts in a resource.
	MaxItems = 16
	// MaxWithin is the maximum number of claims that are nested in one claim.
	MaxWithin = 1000
	// MaxRanges is the maximum number of unit ranges in a pool, or in one item of a claim.
	MaxRanges = 1024
	// MaxOfPrincipals is the maximum number of principals with their own quota for one project and resource.
	MaxOfPrincipals = 1024
	// MaxLimits is the maximum number of project and resource pairs with quotas. All are kept in memory.
	MaxLimits = 1_000_000
	// MaxResources is the maximum number of resources. All are kept in memory.
	MaxResources = 100_000
	// Remembered is how long the id of an ended claim cannot be reused, in nanoseconds: 400 days.
	Remembered = 400 * 24 * 3600 * 1_000_000_000
)

// checkIDs rejects a list of claim ids that is empty or too long, or has an invalid or duplicate id.
func checkIDs(ids []string) error {
	if len(ids) == 0 || len(ids) > MaxIDs {
		return fault.Invalid.New("a call must have 1 to %[2]d ids, not %[1]d", len(ids), MaxIDs)
	}
	seen := make(map[string]bool, len(ids))
	for _, id := range ids {
		if err := ledger.CheckID(id); err != nil {
			return err
		}
		if seen[id] {
			return fault.Invalid.New("id %s is listed twice", id)
		}
		seen[id] = true
	}
	return nil
}
