package acl

import (
	"sort"
	"strings"

	"acquired/fsm/core/calendar"
)

// This file names the annotations that restrict a project's access to Slurm. The first word of an
// annotation's text names a Slurm cluster or its resource, or is "*" for all clusters. Restrictions add up: one
// annotation never lifts another.

const (
	// SlurmNoJobs bars the principals listed after the first word from the cluster, or all members for "*".
	SlurmNoJobs = "slurm-no-jobs"
	// SlurmOnly keeps the connectors of all other clusters from adding the listed principals.
	SlurmOnly = "slurm-only"
	// SlurmLastDay keeps all members off the cluster after the day that follows.
	SlurmLastDay = "slurm-last-day"
)

// RestrictsSlurm reports whether a tag is one of these.
func RestrictsSlurm(tag string) bool {
	return tag == SlurmNoJobs || tag == SlurmOnly || tag == SlurmLastDay
}

// ParseSlurmDay returns the start of a day such as 2027-12-31, in UTC.
func ParseSlurmDay(text string) (nanos int64, ok bool) {
	const maxDay = 106_650 // the last of 2261
	// The state machine may not import package time, so search for the day whose formatted date matches the text.
	day := sort.Search(maxDay, func(day int) bool { return calendar.Format(int64(day)*calendar.Day) >= text })
	nanos = int64(day) * calendar.Day
	return nanos, strings.HasPrefix(calendar.Format(nanos), text+"T")
}
