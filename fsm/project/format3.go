package project

import (
	"slices"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
)

// This file changes payers as format 3 did, so that old logs replay to the same state.
// Do not change what it does.

func (p *payersOf) replaceFormat3(tx *command.Tx, next Payer) (from int64, err error) {
	replace := p.replaceForMonth
	if tx.Format < 3 {
		replace = p.replaceFormat2
	}
	from, ok := replace(next, tx.Time)
	if !ok {
		return 0, p.noPayer()
	}
	return from, nil
}

// replaceForMonth makes next the payer for the whole current month. If next has no accounts, it ends the
// payer now. It returns when the change applies, and false if there is no payer to end.
func (p *payersOf) replaceForMonth(next Payer, now int64) (from int64, ok bool) {
	month, _ := calendar.Month(now)
	last, _ := calendar.Month(month - 1)
	from = month
	if len(next.Accounts) == 0 {
		if !slices.ContainsFunc(p.all, func(one Payer) bool { return one.at(now) }) {
			return 0, false
		}
		from = now
	}
	p.all = slices.DeleteFunc(p.all, func(one Payer) bool { return one.From >= from || one.Until != 0 && one.Until <= last })
	for i := range p.all {
		if p.all[i].at(from) {
			p.all[i].Until = from
		}
	}
	if next.From = from; len(next.Accounts) > 0 {
		p.all = append(p.all, next)
	}
	return from, true
}
