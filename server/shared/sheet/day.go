package sheet

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

var (
	midnight    = lazyRegexp(`(?i)[ T](0?0:00(:00(\.0+)?)?|12:00(:00)? AM)(Z|\+00:00)?$`)
	yearLast    = lazyRegexp(`^(\d{1,2})([./-])(\d{1,2})[./-](\d{4})$`)
	shortYear   = lazyRegexp(`^\d\d?[./-]\d\d?[./-]\d\d$`)
	timeOfDay   = lazyRegexp(`^(.*\d)(?:,? +|T|-)(\d\d?:\d\d.*)$`)
	dateLayouts = []string{"2006-1-2", "2006/1/2", "2006.1.2", "2-Jan-2006", "2 Jan 2006", "2 January 2006", "Jan 2, 2006", "Jan. 2, 2006", "January 2, 2006"}
)

// ParseDay parses a date, and returns the start of that day in UTC. order says how to read a date such as
// 01/02/2027: "dmy", "mdy", or empty if the order is not known.
func ParseDay(cell, order string) (time.Time, error) {
	text := midnight().ReplaceAllString(cell, "")
	if shortYear().MatchString(text) {
		return time.Time{}, fmt.Errorf("%q has a two-digit year: save the file with four-digit years", cell)
	}
	if m := yearLast().FindStringSubmatch(text); m != nil {
		day, _ := strconv.Atoi(m[1])
		month, _ := strconv.Atoi(m[3])
		switch {
		// Without an order, a date with dots has the day first. Any other date must be unambiguous: 01/13/2027 and
		// 13/01/2027 are accepted, but 01/02/2027 is not.
		case order == "mdy", order == "" && m[2] != "." && month > 12:
			day, month = month, day
		case order == "" && m[2] != "." && day <= 12 && day != month:
			return time.Time{}, fmt.Errorf("%q can be read in two ways: give --date-order dmy or mdy", cell)
		}
		text = fmt.Sprintf("%s-%d-%d", m[4], month, day)
	}
	// The years are limited so that the day is a positive number of nanoseconds since 1970 that fits in an int64.
	for _, layout := range dateLayouts {
		if day, err := time.Parse(layout, text); err == nil && day.Year() > 1970 && day.Year() < 2262 {
			return day, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a day from 1971 to 2261, such as 2027-12-31", cell)
}

// SplitTime separates a date from the time of day that may follow it.
func SplitTime(cell string) (date, clock string) {
	date = ASCIISpaces(cell)
	if parts := timeOfDay().FindStringSubmatch(date); parts != nil {
		return parts[1], strings.ToUpper(strings.ReplaceAll(parts[2], " ", ""))
	}
	return date, ""
}

// AtClock returns the moment of a day at which the clocks of a zone show a time that SplitTime has returned.
func AtClock(day time.Time, clock string, zone *time.Location) (time.Time, error) {
	for _, layout := range [...]string{"15:04:05", "15:04", "3:04:05PM", "3:04PM"} {
		if at, err := time.ParseInLocation(time.DateOnly+" "+layout, day.Format(time.DateOnly)+" "+clock, zone); err == nil {
			return at, nil
		}
	}
	return day, fmt.Errorf("%.60q is not a time of day such as 14:30 or 2:30 PM", clock)
}
