// Package slurmtag names the annotations that restrict a project's access to Slurm. The first word of each
// text is the name of a cluster or of its resource, or "*" for all. Another annotation never lifts one.
package slurmtag

import (
	"sort"
	"strings"

	"acquired/fsm/calendar"
)

const (
	// NoJobs keeps the principals that follow, or all members for "*", off the cluster.
	NoJobs = "slurm-no-jobs"
	// Only keeps the connectors of all other clusters from adding them.
	Only = "slurm-only"
	// LastDay keeps all members off the cluster after the day that follows.
	LastDay = "slurm-last-day"
)

// Restricts reports whether a tag is one of these.
func Restricts(tag string) bool { return tag == NoJobs || tag == Only || tag == LastDay }

// ParseDay returns the start of a day such as 2027-12-31, in UTC.
func ParseDay(text string) (nanos int64, ok bool) {
	const maxDay = 106_650 // the last of 2261
	day := sort.Search(maxDay, func(day int) bool { return calendar.Format(int64(day)*calendar.Day) >= text })
	nanos = int64(day) * calendar.Day
	return nanos, strings.HasPrefix(calendar.Format(nanos), text+"T")
}
