package claim

import (
	"cmp"
	"slices"

	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

// An Outlook predicts when full quotas will have room again, from the end times of the claims (reservations) that
// count against them. It caches the claims of each quota, so it is only valid until a claim is added.
type Outlook struct {
	// EndOf returns the latest time at which the claim of a Holding will end, or 0 if that is not known.
	EndOf func(id string) int64
	// Reads is the remaining budget: the number of claims and projects that it may still read.
	Reads int

	releases map[counterKey][]plannedRelease
}

// plannedRelease is an amount that will be released from a quota, and the time of that release.
type plannedRelease struct {
	at     int64
	amount uint64
}

// RoomAt returns the earliest time, from now on, at which a claim of the amounts fits. It returns 0 if the
// claim will never fit, or if the time is unknown.
func (o *Outlook) RoomAt(r kv.Reader, now int64, h *Headroom, amounts []uint64) int64 {
	at := now
	for l := range h.limitsFor(amounts, nil) {
		if l.room() > 0 {
			continue
		}
		// Apply the releases in order of time until the claim fits in this quota.
		for _, next := range o.releasesOf(r, &l) {
			l.used -= min(l.used, next.amount)
			at = max(at, next.at)
			if l.room() > 0 {
				break
			}
		}
		if l.room() <= 0 {
			return 0
		}
	}
	return at
}

func (o *Outlook) releasesOf(r kv.Reader, l *appliedLimit) []plannedRelease {
	if o.releases == nil {
		o.releases = make(map[counterKey][]plannedRelease)
	}
	if _, known := o.releases[l.key]; !known {
		o.releases[l.key] = o.readReleases(r, l)
	}
	return o.releases[l.key]
}

// readReleases returns the releases of a quota in order of time. If there are too many claims to read, it
// returns none, because a partial list would predict too late a time.
func (o *Outlook) readReleases(r kv.Reader, l *appliedLimit) (all []plannedRelease) {
	for project := range tree.Subtree(r, l.project, "") {
		if !o.mayRead() {
			return nil
		}
		for c := range claimsByProject.Scan(r, idKey(project.NodeID), nil, false) {
			if !o.mayRead() {
				return nil
			}
			release := o.releaseOf(r, &c, l.key)
			if release.at != 0 {
				all = append(all, release)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b plannedRelease) int { return cmp.Compare(a.at, b.at) })
	return all
}

func (o *Outlook) mayRead() bool {
	o.Reads--
	return o.Reads >= 0
}

// releaseOf returns the zero value if the claim has no end, or does not count in the quota.
func (o *Outlook) releaseOf(r kv.Reader, c *claim, quota counterKey) plannedRelease {
	if quota.principal != 0 && quota.principal != c.principal {
		return plannedRelease{}
	}
	for _, counted := range c.countedAmounts(r) {
		if counted.resource == quota.resource {
			return plannedRelease{cmp.Or(c.ends, o.EndOf(c.id)), counted.n}
		}
	}
	return plannedRelease{}
}
