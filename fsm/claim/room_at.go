package claim

import (
	"cmp"
	"slices"

	"acquired/fsm/kv"
	"acquired/fsm/tree"
)

// An Outlook predicts when quotas will have room, from the ends of their claims. It reads the claims of
// a quota once, so it is only valid until a claim is added.
type Outlook struct {
	// EndOf returns when the claim of a Holding will end at the latest, or 0 if that is not known.
	EndOf func(id string) int64
	// Reads is how many more claims and projects it may read.
	Reads int

	releases map[place][]plannedRelease
}

// plannedRelease is an amount that a quota gets back at a time.
type plannedRelease struct {
	at     int64
	amount uint64
}

// RoomAt returns the time, from now on, by which a claim of the amounts fits. It returns 0 if that is never, or unknown.
func (o *Outlook) RoomAt(r kv.Reader, now int64, h *Headroom, amounts []uint64) int64 {
	at := now
	for l := range h.limitsFor(amounts, nil) {
		if l.room() > 0 {
			continue
		}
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

func (o *Outlook) releasesOf(r kv.Reader, l *limit) []plannedRelease {
	if o.releases == nil {
		o.releases = make(map[place][]plannedRelease)
	}
	if _, known := o.releases[l.at]; !known {
		o.releases[l.at] = o.readReleases(r, l)
	}
	return o.releases[l.at]
}

// readReleases returns the releases of a quota in order of time. If there are too many claims to read, it
// returns none, because a part of them would predict too late a time.
func (o *Outlook) readReleases(r kv.Reader, l *limit) (all []plannedRelease) {
	for project := range tree.Subtree(r, l.project, "") {
		if !o.mayRead() {
			return nil
		}
		for c := range claimsByProject.Scan(r, number(project.Born), nil, false) {
			if !o.mayRead() {
				return nil
			}
			one := o.releaseOf(r, &c, l.at)
			if one.at != 0 {
				all = append(all, one)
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
func (o *Outlook) releaseOf(r kv.Reader, c *claim, quota place) plannedRelease {
	if quota.principal != 0 && quota.principal != c.principal {
		return plannedRelease{}
	}
	for _, counted := range c.counted(r) {
		if counted.resource == quota.resource {
			return plannedRelease{cmp.Or(c.ends, o.EndOf(c.id)), counted.n}
		}
	}
	return plannedRelease{}
}
