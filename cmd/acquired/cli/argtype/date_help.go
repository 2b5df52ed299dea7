package argtype

// The help of a flag says what a date without a time means with one of these sentences. Each goes with one
// of the types of times, which TestGrammarDates checks.
const (
	// StartHelp is for the start of a period.
	StartHelp = ". A date includes that day (UTC)"
	// EndHelp is for the end of a period, or an expiry.
	EndHelp = ". A date excludes that day (UTC)"
	// InstantHelp is for a point in time.
	InstantHelp = ". A date means 00:00 UTC"
	// LastDayHelp begins the help of an end that includes its day.
	LastDayHelp = "the last day (UTC), which is included"
	// EndOfDayHelp is for a point in time that follows the day.
	EndOfDayHelp = ". A date means the end of that day (UTC)"
	// DueDateHelp is for a deadline.
	DueDateHelp = ". A date means the last second of that day (UTC)"
	// CutoffHelp is for a time that divides money.
	CutoffHelp = ". A date must be the first of a month, and means 00:00 UTC"
	// WholeDayHelp is for a question about a day.
	WholeDayHelp = ". A date means any time on that day (UTC)"
)
