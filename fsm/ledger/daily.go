package ledger

import (
	"acquired/fsm/calendar"
	"acquired/fsm/money"
	"acquired/proto/fault"
)

// A daily limit bounds what an account spends in a day by log time. Days are those
// of UTC. What was spent is counted without a limit, too: one that is set in the
// course of a day is of the whole day.

const day = calendar.Day

// meetDay forgets what was spent on another day.
func (a *account) meetDay(now int64) {
	if today := now / day; a.day != today {
		a.day, a.spent = today, money.Amount{}
	}
}

// on gives the account as it is on the day. It does not change what it is given.
func (a *account) on(now int64) *account {
	if a.day == now/day {
		return a
	}
	met := *a
	met.meetDay(now)
	return &met
}

// spend notes what an entry of the kind spends. There is no limit above MaxAmount,
// so it need not count further.
func (a *account) spend(kind entryKind, amount money.Amount) {
	if kind.spends() && !grow(&a.spent, amount) {
		a.spent = money.Max
	}
}

// spends says whether who pays spends by an entry of the kind. What is captured was
// spent when it was reserved; to give back is not to spend.
func (k entryKind) spends() bool { return k == transferred || k == exchanged || k == reserved }

// leftToday is what the daily limit leaves; ok is false when there is none.
func (a *account) leftToday() (amount money.Amount, ok bool) {
	if !a.hasDailyLimit {
		return money.Amount{}, false
	}
	amount, ok = a.dailyLimit.Sub(a.spent)
	if !ok {
		return money.Amount{}, true // the limit was lowered since
	}
	return amount, true
}

// setDailyLimit sets the limit that s says; empty takes it away.
func setDailyLimit(a *account, s string, scale uint8) (err error) {
	a.hasDailyLimit = s != ""
	if s == "" {
		a.dailyLimit = money.Amount{}
		return nil
	}
	a.dailyLimit, err = money.Parse(s, scale)
	return fault.In("daily_limit", err)
}

// spendable is what may still be spent: what is available, as far as the day's
// limit allows.
func (a *account) spendable() (amount money.Amount, ok bool) {
	amount, ok = a.available()
	return a.boundedToday(amount, ok)
}

// spendableByHold is spendable for holds.
func (a *account) spendableByHold(overdraft bool) (amount money.Amount, ok bool) {
	amount, ok = a.availableForHold(overdraft)
	return a.boundedToday(amount, ok)
}

func (a *account) boundedToday(amount money.Amount, bounded bool) (money.Amount, bool) {
	left, limited := a.leftToday()
	if limited && (!bounded || left.Cmp(amount) < 0) {
		return left, true
	}
	return amount, bounded
}
