package claim

import (
	"iter"
	"math"
	"slices"
	"strconv"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// This file finds the quotas that apply to a claim, which is a reservation of resources, and computes their room:
// the number of such claims that still fit. For example, a quota of 100 cores with 70 in use has room for 3 claims
// of 8 cores. A claim counts against its project and all ancestors of the project.

// bound is the stored value of a quota: noBound, unlimited, or numericBase plus a maximum amount.
type bound uint64

const (
	// noBound means that no quota is set, so an inherited default applies.
	noBound bound = iota
	// unlimited overrides a default that would otherwise apply.
	unlimited
	numericBase
)

// maxAmount returns the largest amount that the bound allows, which is MaxAmount unless it is a number.
func (b bound) maxAmount() uint64 {
	if b < numericBase {
		return MaxAmount
	}
	return uint64(b - numericBase)
}

// String returns the form that parseBound accepts, or "" for noBound.
func (b bound) String() string {
	switch b {
	case noBound:
		return ""
	case unlimited:
		return "unlimited"
	}
	return strconv.FormatUint(b.maxAmount(), 10)
}

// parseBound parses a quota in a request. An empty text keeps the current value.
func parseBound(name, text string, current bound) (bound, error) {
	switch text {
	case "":
		return current, nil
	case "none":
		return noBound, nil
	case "unlimited":
		return unlimited, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n > MaxAmount {
		return 0, fault.Invalid.New(`invalid %s %.80q: use a whole number from 0 to 2^62, "unlimited" or "none"`, name, text)
	}
	return numericBase + bound(n), nil
}

// projectRef is the id and path of a project whose counters a claim adds to.
type projectRef struct {
	nodeID uint64
	path   path.Path
}

// projectChain returns project p, which must exist, followed by its ancestors up to /project.
func projectChain(r kv.Reader, p path.Path) (all []projectRef) {
	for ; p != path.Root; p = p.Parent() {
		all = append(all, projectRef{tree.Find(r, p).NodeID, p})
	}
	return all
}

// rollUp adds each amount to its resource and to all that resource's ancestors, and returns the totals.
func rollUp(r kv.Reader, amounts []amount) (counted []amount) {
	for _, a := range amounts {
		for id := a.resource; id != 0; {
			i := slices.IndexFunc(counted, func(c amount) bool { return c.resource == id })
			if i < 0 {
				i = len(counted)
				counted = append(counted, amount{resource: id})
			}
			counted[i].n = min(counted[i].n+a.n, MaxAmount+1) // the cap still exceeds every limit
			id = resources.Ref(r, idKey(id)).above
		}
	}
	return counted
}

// appliedLimit is one quota as it applies to a particular claim.
type appliedLimit struct {
	key  counterKey
	name string
	// project is the path of the project whose usage the quota caps.
	project path.Path
	max     uint64
	// used is the usage without the claim, and each is the amount that one such claim adds.
	used, each uint64
}

// The names of limits, as in the API.
const (
	limitTotal         = "total"
	limitEachProject   = "each_project"
	limitEachPrincipal = "each_principal"
	limitPrincipal     = "principal"
	limitLargest       = "largest"
	limitUnits         = "units"
)

// emptyLimitSet stands in for a missing record.
var emptyLimitSet limitSet

// limitsOn yields every quota that applies to a claim. projects comes from projectChain, and counted from
// rollUp. For each resource, it starts at /project and ends at the claim's own project.
func limitsOn(r kv.Reader, projects []projectRef, principal uint64, counted []amount) iter.Seq[appliedLimit] {
	return func(yield func(appliedLimit) bool) {
		for _, total := range counted {
			inherited := noBound // the nearest ancestor's default total for subprojects
			for i, p := range slices.Backward(projects) {
				set := limitTable.Ref(r, limitKey{p.nodeID, total.resource})
				if set == nil {
					set = &emptyLimitSet
				}
				applied := appliedLimit{
					key: counterKey{p.nodeID, total.resource, 0}, name: limitTotal, project: p.path, max: set.total.maxAmount(), each: total.n,
				}
				if set.total == noBound && inherited != noBound {
					applied.name, applied.max = limitEachProject, inherited.maxAmount()
				}
				if set.eachProject != noBound {
					inherited = set.eachProject
				}
				// Even without a quota, no counter may exceed MaxAmount. The top has the largest counter.
				isTop := i == len(projects)-1
				if applied.max < MaxAmount || isTop {
					applied.used = usageAt(r, applied.key)
					if !yield(applied) {
						return
					}
				}
				if largest := set.largest.maxAmount(); largest < MaxAmount {
					if !yield(appliedLimit{key: applied.key, name: limitLargest, project: p.path, max: largest, each: total.n}) {
						return
					}
				}
				name, perPrincipal := set.forPrincipal(principal)
				if principal == 0 || perPrincipal.maxAmount() == MaxAmount {
					continue
				}
				applied.key.principal = principal
				applied.name, applied.max = name, perPrincipal.maxAmount()
				applied.used = usageAt(r, applied.key)
				if !yield(applied) {
					return
				}
			}
		}
	}
}

// forPrincipal returns a principal's own quota, or else the default for each principal, and its API name.
func (set *limitSet) forPrincipal(principal uint64) (name string, quota bound) {
	i, ok := set.findPrincipal(principal)
	if ok {
		return limitPrincipal, set.of[i].total
	}
	return limitEachPrincipal, set.eachPrincipal
}

// findPrincipal returns the index of a principal's quota in set.of, or the index at which to insert it.
func (set *limitSet) findPrincipal(principal uint64) (int, bool) {
	return slices.BinarySearchFunc(set.of, principal, func(own principalLimit, p uint64) int {
		switch {
		case own.principal < p:
			return -1
		case own.principal > p:
			return 1
		}
		return 0
	})
}

// room returns how many more claims fit. It is negative if the usage already exceeds the quota.
func (l *appliedLimit) room() int64 {
	if l.name == limitLargest {
		if l.each <= l.max {
			return math.MaxInt64
		}
		return 0
	}
	return floor(int64(l.max)-int64(l.used), int64(l.each))
}

// floor divides and rounds down.
func floor(a, b int64) int64 {
	if a < 0 && a%b != 0 {
		return a/b - 1
	}
	return a / b
}

// roomFor returns how many claims fit in all the limits, and the tightest limit. The later one wins a tie.
func roomFor(all iter.Seq[appliedLimit]) (room int64, tightest appliedLimit) {
	room = math.MaxInt64
	for l := range all {
		if n := l.room(); n <= room {
			room, tightest = n, l
		}
	}
	return room, tightest
}

// largestMultiple returns the largest factor by which the amounts of one claim can be multiplied and still fit.
func largestMultiple(all iter.Seq[appliedLimit]) int64 {
	largest := int64(MaxAmount)
	for l := range all {
		largest = min(largest, floor(int64(l.max)-int64(l.used), int64(l.each)))
	}
	return largest
}

// usageAt returns the value of a counter, or 0 if there is none.
func usageAt(r kv.Reader, key counterKey) uint64 {
	c, _ := counters.Get(r, key)
	return c.n
}
