package job

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// A pageCache remembers what the jobs of one page of a list have in common, for one caller and one state. A nil
// pageCache remembers nothing. Commands must use that, because their work may not change.
type pageCache struct {
	allowed map[command.Need]bool
	// scales has the decimal places of each asset.
	scales map[string]uint8
}

func newPageCache() *pageCache {
	return &pageCache{allowed: make(map[command.Need]bool), scales: make(map[string]uint8)}
}

// mayAny reports whether the caller has one of the permissions.
func (c *pageCache) mayAny(r kv.Reader, caller *command.Caller, now int64, needs ...command.Need) bool {
	if c == nil {
		return acl.Any(r, caller, now, needs...) == nil
	}
	for _, need := range needs {
		allowed, isKnown := c.allowed[need]
		if !isKnown {
			allowed = acl.Any(r, caller, now, need) == nil
			c.allowed[need] = allowed
		}
		if allowed {
			return true
		}
	}
	return false
}

// scaleOf returns the decimal places of a job's amounts, which its reservation stores.
func (c *pageCache) scaleOf(r kv.Reader, j *record) uint8 {
	if c == nil || j.reservation == (command.ID{}) {
		rsv, _ := reservations.Get(r, j.reservation)
		return rsv.scale
	}
	scale, isKnown := c.scales[j.price.asset]
	if !isKnown {
		rsv, _ := reservations.Get(r, j.reservation)
		scale = rsv.scale
		c.scales[j.price.asset] = scale
	}
	return scale
}
