package source

import (
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/notify"
)

// Using a key does not count as a login, so an idle user may be working every day. Such a user is told twice before
// being disabled, and always gets the time that a notice promises.

// idleNoticeFormat is the first format in which idle users get notices, and their public links keep working.
const idleNoticeFormat = 11

// noticePeriods returns how long before the end of an idle limit each notice is due: 30 and 6 days for the default.
func noticePeriods(limit int64) []int64 { return []int64{limit / 6, limit / 30} }

// giveNotice sends an idle user's next notice if that is due. mayDisable is set once all notices have been sent, and
// the period of the last one is over.
func (l *lastLogin) giveNotice(tx *command.Tx, user path.Path, limit int64) (sent, mayDisable bool) {
	periods := noticePeriods(limit)
	deadline, given := l.deadline, int(l.notices)
	if deadline < l.at+limit { // there was no notice yet, or the limit has been raised since
		deadline, given = l.at+limit, 0
	}
	if given == len(periods) {
		return false, tx.Time >= deadline
	}
	if tx.Time < deadline-periods[given] {
		return false, false
	}

	deadline = max(deadline, tx.Time+periods[given])
	l.notices, l.deadline = uint8(given+1), deadline
	lastLogins.Put(tx.Tx, *l)
	notify.Emit(tx, notify.Event{
		Type: notify.UserIdle, To: []path.Path{user},
		Subject: "Log in to keep your account",
		Details: []notify.Detail{
			{Key: "user", Value: string(user)},
			{Key: "deadline", Value: calendar.Format(deadline - deadline%calendar.Second)},
		},
	})
	return true, false
}
