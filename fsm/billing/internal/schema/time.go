package schema

import (
	"acquired/fsm/core/calendar"
	"acquired/proto/fault"
)

// Millisecond is the resolution of usage records, in nanoseconds.
const Millisecond = 1_000_000

// Hour is an hour of log time.
const Hour = 3600 * calendar.Second

// MaxTime is after all times.
const MaxTime = 1<<63 - 1

// TimeRange is a stretch of time. Both of its ends belong to it.
type TimeRange struct{ First, Last int64 }

// Overlaps reports whether the range overlaps the half-open interval [start, end). An end of 0 means no end.
func (p TimeRange) Overlaps(start, end int64) bool {
	return start <= p.Last && (end == 0 || p.First < end)
}

// MonthName returns the month of a time, such as "2026-03".
func MonthName(month int64) string { return calendar.Format(month)[:7] }

// DayName returns the day of a time, such as "2026-03-31".
func DayName(nanos int64) string { return calendar.Format(nanos)[:len("2006-01-02")] }

// CheckMonth refuses a time before 1970.
func CheckMonth(nanos int64) error {
	if nanos < 0 {
		return fault.Invalid.New("the month must not be before 1970")
	}
	return nil
}

// DescribeMonth names the month of a request in an audit line.
func DescribeMonth(nanos int64) string {
	if nanos <= 0 {
		return "the current month"
	}
	return MonthName(nanos)
}
