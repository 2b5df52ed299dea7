package project

import (
	"cmp"
	"slices"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// This file changes payers as format 4 did, so that old logs replay to the same state.
// Do not change what it does.

// beginFormat4 adds a payer, which replaces all others from its start on, and returns that start.
func (p *payersOf) beginFormat4(next Payer, now int64) (from int64, err error) {
	if last := len(p.all) - 1; last >= 0 && next.From == 0 && p.all[last].at(now) && p.all[last].differsOnlyInBudget(&next) {
		p.all[last].MonthlyBudget = next.MonthlyBudget // a budget is for a whole month, and a script may set it every hour
		return p.all[last].From, nil
	}
	next.From, next.Created = cmp.Or(next.From, defaultStart(p.all, now)), now
	if err := next.checkPeriod(); err != nil {
		return 0, err
	}
	if err := p.rememberBudgetsReplacedBy(&next, p.all, now); err != nil {
		return 0, err
	}
	replaced := p.replacedBy(&next, now)
	p.cut(next.From)
	p.all = append(p.all, replaced...)
	if len(p.all) >= maxPayers {
		p.all = slices.DeleteFunc(p.all, func(one Payer) bool { return one.Until < now-payerMemory })
	}
	if len(p.all) >= maxPayers {
		return 0, fault.Exhausted.New("cannot add a payer: %s has reached the limit of %d payers in the last %d days", p.project, maxPayers, payerMemory/calendar.Day)
	}
	p.all = append(p.all, next)
	return next.From, nil
}

// replacedBy returns the payers that have begun, that next replaces entirely, and that paid for other
// resources, each with an empty period. They show that those resources have had funds, and are not free.
func (p *payersOf) replacedBy(next *Payer, now int64) (replaced []Payer) {
	for _, one := range p.all {
		dropped := slices.ContainsFunc(one.Resources, func(resource path.Path) bool { return !next.PaysFor(resource) })
		namesTheBudget := one.Created == 0 && one.Asset != next.Asset // a budget of format 3 does not know its asset
		if (dropped || namesTheBudget) && next.From <= one.From && one.From <= now {
			one.From, one.Until = next.From, next.From
			replaced = append(replaced, one)
		}
	}
	return replaced
}

// endFormat4 leaves the project without a payer from a time on, which is now if it is 0, and returns that time.
// It ends only the payers that mayEnd accepts.
func (p *payersOf) endFormat4(at, now int64, mayEnd func(*Payer) bool) (from int64, err error) {
	at = cmp.Or(at, now)
	if at < now || at > latestPayerEnd {
		return 0, fault.Invalid.New("a payer cannot end at %s: the end must be between now and %s", calendar.Format(at), calendar.Format(latestPayerEnd))
	}
	ends := func(one Payer) bool { return (one.Until == 0 || one.Until > at) && mayEnd(&one) }
	if !slices.ContainsFunc(p.all, ends) {
		if at > now {
			return 0, fault.NotFound.New("%s has no payer after %s", p.project, calendar.Format(at))
		}
		return 0, p.noPayer()
	}
	isRemoved := func(one Payer) bool { return ends(one) && one.From >= at }
	for _, one := range p.all {
		if isRemoved(one) {
			p.rememberBudget(&one, now)
		}
	}
	p.all = slices.DeleteFunc(p.all, isRemoved)
	for i := range p.all {
		if ends(p.all[i]) {
			p.all[i].Until = at
		}
	}
	return at, nil
}

// cut removes what the periods have from a time on.
func (p *payersOf) cut(at int64) {
	p.all = slices.DeleteFunc(p.all, func(one Payer) bool { return one.From >= at })
	if last := len(p.all) - 1; last >= 0 && p.all[last].at(at) {
		p.all[last].Until = at
	}
}

// bindsCallerFormat4 reports whether the caller is a deputy, and this membership is what ends that.
func (m membership) bindsCallerFormat4(tx *command.Tx) bool {
	return tx.Format < ownEndFormat && m.deputy && m.end != 0 && m.member.Path == tx.Caller.Principal && !tx.Caller.Operator
}

func (i invitation) grantFormat4(tx *command.Tx, principal path.Path) error {
	if isMember(tx, principal, i.project) {
		if m := membershipOf(tx, principal, i.project); i.end == 0 && !m.deputy {
			m.forget(tx)
		} else {
			extend(tx, principal, i.project, i.end)
		}
	} else {
		of, _ := projects.Get(tx, i.project)
		if err := of.join(tx, principal, i.end); err != nil {
			return err
		}
		projects.Put(tx.Tx, of)
	}
	return nil
}
