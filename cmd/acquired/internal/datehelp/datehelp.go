// Package datehelp has the sentences with which the help of a flag says what a date without a time means.
// A flag that has one of them also accepts the console's dates, and its command repeats what was meant.
package datehelp

import (
	"strings"
	"time"
)

const (
	// Start is for the start of a period.
	Start = ". A date includes that day (UTC)"
	// End is for the end of a period, or an expiry.
	End = ". A date excludes that day (UTC)"
	// Instant is for a point in time.
	Instant = ". A date means 00:00 UTC"
	// LastDay begins the help of an end that includes its day.
	LastDay = "the last day (UTC), which is included"
	// EndOfDay is for a point in time that follows the day.
	EndOfDay = ". A date means the end of that day (UTC)"
	// WholeDay is for a question about a day.
	WholeDay = ". A date means any time on that day (UTC)"
)

// Meaning describes the instant that a day stands for in the flag with this help. It returns "" if the
// flag takes no date.
func Meaning(help string, day time.Time) string {
	start := day.Format(time.RFC3339)
	end := day.AddDate(0, 0, 1).Format(time.RFC3339)
	switch {
	case strings.Contains(help, Start), strings.Contains(help, Instant):
		return start + ", the start of that day"
	case strings.Contains(help, End):
		return start + ", so that day is excluded"
	case strings.Contains(help, LastDay), strings.Contains(help, EndOfDay):
		return end + ", so that day is included"
	case strings.Contains(help, WholeDay):
		return "any time from " + start + " until " + end
	}
	return ""
}

// TakesDate reports whether the help of a flag has one of the sentences.
func TakesDate(help string) bool { return Meaning(help, time.Time{}) != "" }
