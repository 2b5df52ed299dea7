package claim

import (
	"iter"
	"slices"
	"strconv"

	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// This file predicts whether claims fit in their quotas. A Holding describes the claims that another package
// manages for one principal in one project, such as those of running jobs. In each appliedLimit, max is the quota,
// used is the current usage, and each is the amount that one claim adds.

// Headroom is a snapshot of the quotas that apply to a Holding, and of their usage. It checks amounts
// against them without reading the state again. The zero value has no limits.
type Headroom struct {
	project uint64
	limits  []appliedLimit
	// perUnit has, for each of the holding's resources, the amounts that one unit adds to the counters.
	perUnit [][]amount
}

// Headroom reads the quotas that apply to the holding, and their usage.
func (h *Holding) Headroom(r kv.Reader) Headroom {
	var room Headroom
	var combined claim
	for _, resource := range h.Resources {
		unitClaim := claim{items: []item{itemOf(r, resource, 1)}}
		room.perUnit = append(room.perUnit, unitClaim.countedAmounts(r))
		combined.items = append(combined.items, unitClaim.items...)
	}
	projects := projectChain(r, h.Project)
	room.project = projects[0].nodeID
	room.limits = slices.Collect(limitsOn(r, projects, h.Principal.NodeID, combined.countedAmounts(r)))
	return room
}

// limitsFor yields the limits that a claim of the amounts counts towards. It adds planned to their usage.
func (h *Headroom) limitsFor(amounts []uint64, planned map[counterKey]uint64) iter.Seq[appliedLimit] {
	return func(yield func(appliedLimit) bool) {
		for _, l := range h.limits {
			l.each = h.countedAs(l.key.resource, amounts)
			l.used += planned[l.key]
			if l.each > 0 && !yield(l) {
				return
			}
		}
	}
}

// countedAs returns how much a claim of the amounts adds to the counters of one resource.
func (h *Headroom) countedAs(resource uint64, amounts []uint64) (sum uint64) {
	for i, counted := range h.perUnit {
		for _, a := range counted {
			if a.resource == resource {
				sum = min(sum+mulCapped(amounts[i], a.n), MaxAmount+1)
			}
		}
	}
	return sum
}

// Count returns how many claims of the amounts fit.
func (h *Headroom) Count(amounts []uint64) uint64 {
	room, _ := roomFor(h.limitsFor(amounts, nil))
	return uint64(max(room, 0))
}

// CountBeside is like Count, but reserves room for a waiting claim. It reserves room in a quota only if the waiting
// claim needs more of that quota than one claim of the given amounts does.
func (h *Headroom) CountBeside(r kv.Reader, amounts []uint64, waiting *Headroom, waitingAmounts []uint64) uint64 {
	reserved := make(map[counterKey]uint64)
	for _, l := range waiting.worthReserving(r, waitingAmounts) {
		if l.each > h.countedAs(l.key.resource, amounts) {
			reserved[l.key] = l.each
		}
	}
	room, _ := roomFor(h.limitsFor(amounts, reserved))
	return uint64(max(room, 0))
}

// worthReserving returns the limits in which to reserve room for a waiting claim. It returns none if the claim
// would not fit even after all holdings of its project have ended. If a per-member quota blocks the claim, it
// returns only such quotas, so that other members are not held up.
func (h *Headroom) worthReserving(r kv.Reader, amounts []uint64) []appliedLimit {
	var all, fullForMember []appliedLimit
	for l := range h.limitsFor(amounts, nil) {
		all = append(all, l)
		if l.room() > 0 {
			continue
		}
		inHoldings, _ := holdingCounters.Get(r, counterKey{h.project, l.key.resource, l.key.principal})
		// The claim exceeds the whole quota, or would still not fit with the project's holdings subtracted.
		if l.each > l.max || l.used+l.each > l.max+inHoldings.n {
			return nil
		}
		if l.key.principal != 0 {
			fullForMember = append(fullForMember, l)
		}
	}
	if len(fullForMember) > 0 {
		return fullForMember
	}
	return all
}

// IsLimited reports whether any quota applies.
func (h *Headroom) IsLimited() bool {
	return slices.ContainsFunc(h.limits, func(l appliedLimit) bool { return l.max < MaxAmount })
}

// HasQuota reports whether a quota applies to the resource with the given index in Holding.Resources.
func (h *Headroom) HasQuota(position int) bool {
	resource := h.perUnit[position][0].resource
	return slices.ContainsFunc(h.limits, func(l appliedLimit) bool { return l.key.resource == resource && l.max < MaxAmount })
}

// Obstacle returns a fault for the quota that blocks a claim of the amounts, or nil. Its message begins with
// "needs", for the caller to add a subject. isTooLarge reports that the claim exceeds the whole quota.
func (h *Headroom) Obstacle(r kv.Reader, amounts []uint64) (obstacle *fault.Fault, isTooLarge bool) {
	for l := range h.limitsFor(amounts, nil) {
		if l.each > l.max {
			return l.obstacle(r), true
		}
	}
	room, tightest := roomFor(h.limitsFor(amounts, nil))
	if room < 1 {
		return tightest.obstacle(r), false
	}
	return nil, false
}

// obstacle builds the fault that Obstacle returns for this limit.
func (l *appliedLimit) obstacle(r kv.Reader) *fault.Fault {
	resource := resources.Ref(r, idKey(l.key.resource)).path
	unitName := UnitOf(r, resource)
	quota := "the quota of"
	switch l.name {
	case limitEachPrincipal, limitPrincipal:
		quota = "the member's quota in"
	case limitLargest:
		quota = "the quota for a single job or claim in"
	}
	f := l.refusal(r, l.each).With("needed", strconv.FormatUint(l.each, 10))
	f = f.WithMessage("needs %s of %s, and %s %s is %s", unitName.Format(l.each), resource, quota, l.project, unitName.Format(l.max))
	if l.each <= l.max {
		f = f.WithMessage("%s%s", f, fault.Phrasef(", with %s in use", unitName.Format(l.used)))
	}
	return f
}

// A Forecast adds up claims that are not placed yet, and that may share quotas. The zero value is empty.
type Forecast struct{ planned map[counterKey]uint64 }

// Add plans up to wanted claims of the amounts, and returns how many fit in addition to the earlier ones.
func (f *Forecast) Add(h *Headroom, amounts []uint64, wanted uint64) uint64 {
	if f.planned == nil {
		f.planned = make(map[counterKey]uint64)
	}
	room, _ := roomFor(h.limitsFor(amounts, f.planned))
	fitting := min(wanted, uint64(max(room, 0)))
	for l := range h.limitsFor(amounts, nil) {
		if l.name != limitLargest {
			f.planned[l.key] += fitting * l.each
		}
	}
	return fitting
}
