package paying

import (
	"fmt"
	"slices"
	"time"
)

// cents is an amount of either asset.
type cents int64

const (
	dollar    cents = 100
	unlimited cents = 1 << 50
)

func (c cents) String() string {
	if c < 0 {
		return "-" + (-c).String()
	}
	return fmt.Sprintf("%d.%02d", c/100, c%100)
}

// mills is a price, in tenths of a cent.
type mills int64

func (p mills) String() string { return fmt.Sprintf("%d.%03d", p/1000, p%1000) }

// times returns the cost of quantity ÷ per units, rounded down.
func (p mills) times(quantity, per int64) cents {
	exact, divisor := int64(p)*quantity, 10*per
	if exact < 0 {
		exact -= divisor - 1
	}
	return cents(exact / divisor)
}

func (p mills) timesRoundedUp(quantity int64) cents { return -p.times(-quantity, 1) }

// hours is a duration, or a time since 1970. Everything in a history happens on the hour.
type hours int

const (
	hour  hours = 1
	day         = 24 * hour
	never hours = 1 << 24
)

func hoursOf(t time.Time) hours { return hours(t.Unix() / 3600) }

func (h hours) time() time.Time  { return time.Unix(int64(h)*3600, 0).UTC() }
func (h hours) nanos() int64     { return int64(h) * int64(time.Hour) }
func (h hours) midnight() hours  { return h - h%day }
func (h hours) month() hours     { return h.midnight() - hours(h.time().Day()-1)*day }
func (h hours) nextMonth() hours { return (h.month() + 31*day).month() }

// plusMonths returns the same day and hour of a later month, or that hour of its last day.
func (h hours) plusMonths(n int) hours {
	month := h.month()
	for range n {
		month = month.nextMonth()
	}
	return min(month+h-h.month(), month.nextMonth()-day+h%day)
}

func (h hours) String() string {
	switch {
	case h == 0:
		return "0"
	case h < 1000*day:
		return fmt.Sprintf("%dd%dh", h/day, h%day)
	}
	return h.time().Format("Jan02T15")
}

// span is the time of some usage. It includes both ends.
type span struct{ first, last hours }

// period includes its start, and not its end.
type period struct{ start, end hours }

func (p period) overlaps(s span) bool     { return p.start < p.end && p.start <= s.last && s.first < p.end }
func (p period) includes(when hours) bool { return p.start <= when && when < p.end }

// divide splits an amount in proportion to weights, by rounding the running total down.
func divide(amount cents, weights []cents) []cents { return divideWithOffset(amount, weights, 0) }

// divideWithOffset adds offset ÷ sum(weights) to the running total before it is rounded.
func divideWithOffset(amount cents, weights []cents, offset cents) []cents {
	parts := make([]cents, len(weights))
	if amount == 0 {
		return parts
	}
	for i := range weights {
		parts[i] = (amount*sum(weights[:i+1])+offset)/sum(weights) - sum(parts)
	}
	return parts
}

func sum(all []cents) cents { return total(all, func(c cents) cents { return c }) }

func total[T any](all []T, of func(T) cents) (sum cents) {
	for _, one := range all {
		sum += of(one)
	}
	return sum
}

// find returns the first element that matches, or nil.
func find[T any](all []*T, matches func(*T) bool) *T {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i]
	}
	return nil
}

func filter[T any](all []T, matches func(T) bool) (some []T) {
	for _, one := range all {
		if matches(one) {
			some = append(some, one)
		}
	}
	return some
}

func sorted[T any](all []T, compare func(a, b T) int) []T {
	all = slices.Clone(all)
	slices.SortStableFunc(all, compare)
	return all
}

func reversed[T any](all []T) []T {
	all = slices.Clone(all)
	slices.Reverse(all)
	return all
}

// falseFirst compares two booleans.
func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
