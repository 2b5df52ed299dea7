package connector

import (
	"strconv"
	"time"
)

// Blocking many users at once normally requires confirmation. A membership that reaches its end date needs none,
// because whoever set the date has already decided. The cluster forgets a membership when it ends, so the connector
// saves the date beforehand.

// memberEnd is saved with the associations of a member who has an end date, in seconds since 1970.
const memberEnd = "End"

// clockTolerance is how far Slurm's clock may be behind the cluster's.
const clockTolerance = 5 * time.Minute

// keepEnds saves the end date of each member, and must run after planBlocks. It never saves a date for a blocked user,
// because the cluster stores only eight settings for an association.
func (r *round) keepEnds() {
	for name, a := range r.accounts {
		for _, user := range a.userAssociations() {
			var end int64
			if p := r.layout.owners[name]; p != nil {
				end = p.members[user.key.user].GetEndUnixNanos()
			}
			isBlocked := r.saved.originals[user.key].hasBlock()
			if end != 0 && !isBlocked {
				r.saved.keep(user.key, memberEnd, time.Unix(0, end).Unix())
			} else if r.layout.wishFor(user) != wantUnchanged {
				r.saved.forget(user.key, memberEnd)
			}
		}
	}
}

// isDecided reports whether a user leaves because of an end date, or because the project is archived.
func (r *round) isDecided(key associationKey) bool {
	if r.layout.isArchived(key.account) {
		return true
	}
	o := r.saved.originals[key]
	if !o.has(memberEnd) {
		return false
	}
	end, err := strconv.ParseInt(o.settings[memberEnd], 10, 64)
	return err == nil && end <= r.at.Add(clockTolerance).Unix()
}
