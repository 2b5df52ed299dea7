// Package datehelp has the sentences with which the help of a flag says what a date without a time means.
// Each goes with one of the times of package argtype, which TestGrammarDates checks.
package datehelp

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
