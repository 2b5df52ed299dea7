// Package calendar has days and times in UTC for the state machine, which may not import the
// package time.
package calendar

import "strconv"

// Lengths in nanoseconds.
const (
	Second = 1_000_000_000
	Day    = 24 * 3600 * Second
)

// Format writes a time in nanoseconds since 1970 for people, as RFC 3339 in UTC.
func Format(nanos int64) string {
	days, rest := split(nanos)
	year, month, date := civil(days)
	text := strconv.FormatInt(year, 10) + "-" + digits(month, 2) + "-" + digits(date, 2)
	seconds := rest / Second
	text += "T" + digits(seconds/3600, 2) + ":" + digits(seconds/60%60, 2) + ":" + digits(seconds%60, 2)
	if rest %= Second; rest != 0 {
		text += "." + digits(rest, 9)
	}
	return text + "Z"
}

// Month returns the start of the month that contains the time, and the start of the next month.
func Month(nanos int64) (start, next int64) {
	days, _ := split(nanos)
	_, _, date := civil(days)
	first := days - date + 1
	// 31 days after the first is always in the next month. Step back from there to that month's first day.
	_, _, dateInNext := civil(first + 31)
	return first * Day, (first + 32 - dateInNext) * Day
}

// NextDay returns the first midnight after a time since 1970.
func NextDay(nanos int64) int64 { return (nanos/Day + 1) * Day }

// split returns the whole days since 1970, and the nanoseconds since the last midnight.
func split(nanos int64) (days, rest int64) {
	days, rest = nanos/Day, nanos%Day
	if rest < 0 {
		days, rest = days-1, rest+Day
	}
	return days, rest
}

// civil converts days since 1970 to a Gregorian date. It is civil_from_days from Howard Hinnant's
// "chrono-Compatible Low-Level Date Algorithms", which counts in eras of 400 years, and starts each year in March
// so that the leap day comes last.
func civil(days int64) (year, month, date int64) {
	const era = 146_097       // days of 400 years
	shifted := days + 719_468 // days since 1 March of the year 0
	eraNumber := shifted / era
	if shifted < 0 {
		eraNumber = (shifted - era + 1) / era
	}
	inEra := shifted - eraNumber*era
	// Subtract the leap days (every 4 years, except every 100, except every 400) to get the year of the era.
	year = (inEra - inEra/1460 + inEra/36_524 - inEra/146_096) / 365
	inYear := inEra - (365*year + year/4 - year/100)
	// From March on, every five months have 153 days. Month 0 is March.
	month = (5*inYear + 2) / 153
	date = inYear - (153*month+2)/5 + 1
	year += eraNumber * 400
	if month += 3; month > 12 {
		month, year = month-12, year+1
	}
	return year, month, date
}

// digits writes a number with leading zeros.
func digits(n int64, count int) string {
	text := strconv.FormatInt(n, 10)
	for len(text) < count {
		text = "0" + text
	}
	return text
}
