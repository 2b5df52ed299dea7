package project

import (
	"slices"

	"acquired/fsm/core/calendar"
)

// This file changes payers as formats 1 and 2 did, so that old logs replay to the same state.
// Do not change what it does.

// replaceFormat2 has the payer count from this month on, or from the next if somebody pays for this one.
// One that was to begin gives way to it, and without accounts nobody follows. It gives from when
// that is so; ok is false where nobody pays and nobody is to.
func (p *payersOf) replaceFormat2(next Payer, now int64) (from int64, ok bool) {
	month, after := calendar.Month(now)
	last, _ := calendar.Month(month - 1)
	p.all = slices.DeleteFunc(p.all, func(one Payer) bool { return one.From > now || one.Until != 0 && one.Until <= last })
	next.From = month
	if n := len(p.all); n > 0 && p.all[n-1].at(now) {
		p.all[n-1].Until, next.From = after, after
	} else if len(next.Accounts) == 0 {
		return 0, false
	}
	if len(next.Accounts) > 0 {
		p.all = append(p.all, next)
	}
	return next.From, true
}
