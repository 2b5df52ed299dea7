package ledger

import (
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/money"
	"acquired/proto/fault"
)

// A daily limit caps an account's spending per UTC day, by log time. Spending is tracked for accounts
// without a limit too, so a new limit also counts the earlier payments of that day.

const day = calendar.Day

// resetIfNewDay clears the amount spent when the UTC day has changed.
func (a *account) resetIfNewDay(now int64) {
	if today := now / day; a.day != today {
		a.day = today
		a.spent = money.Amount{}
	}
}

// withCurrentDay is like resetIfNewDay, but leaves a unchanged. It returns a copy if the day has
// changed, and otherwise a itself.
func (a *account) withCurrentDay(now int64) *account {
	if a.day == now/day {
		return a
	}
	updated := *a
	updated.resetIfNewDay(now)
	return &updated
}

// recordSpending adds an entry's amount to the day's spending, if its kind counts. The total stops at
// money.Max, because no limit can be higher.
func (a *account) recordSpending(kind entryKind, amount money.Amount) {
	if kind.countsAsSpending() && !tryAdd(&a.spent, amount) {
		a.spent = money.Max
	}
}

// countsAsSpending reports whether an entry of this kind counts towards the payer's daily limit.
// Captures do not, because the amount was counted when it was reserved. Refunds are exempt.
func (k entryKind) countsAsSpending() bool {
	return k == transferred || k == exchanged || k == reserved
}

// leftToday returns the unused part of the daily limit. limited is false if the account has no limit.
func (a *account) leftToday() (amount money.Amount, limited bool) {
	if !a.hasDailyLimit {
		return money.Amount{}, false
	}
	amount, ok := a.dailyLimit.Sub(a.spent)
	if !ok {
		return money.Amount{}, true // the limit was set below the amount already spent
	}
	return amount, true
}

// setDailyLimit parses and sets the daily limit. An empty string removes it.
func setDailyLimit(a *account, s string, scale uint8) (err error) {
	a.hasDailyLimit = s != ""
	if s == "" {
		a.dailyLimit = money.Amount{}
		return nil
	}
	a.dailyLimit, err = money.Parse(s, scale)
	return fault.In("daily_limit", err)
}

// spendable returns the available funds, capped by the rest of the daily limit. bounded is false if the
// account can spend any amount.
func (a *account) spendable() (amount money.Amount, bounded bool) {
	amount, bounded = a.available()
	return a.capByDailyLimit(amount, bounded)
}

// spendableByHold is like spendable, but only counts the overdraft if useOverdraft is set.
func (a *account) spendableByHold(useOverdraft bool) (amount money.Amount, bounded bool) {
	amount, bounded = a.availableForHold(useOverdraft)
	return a.capByDailyLimit(amount, bounded)
}

func (a *account) capByDailyLimit(amount money.Amount, bounded bool) (money.Amount, bool) {
	left, limited := a.leftToday()
	if limited && (!bounded || left.Cmp(amount) < 0) {
		return left, true
	}
	return amount, bounded
}
