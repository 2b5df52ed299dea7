package request

import (
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/notify"
	"acquired/fsm/tree"
)

// reminderNotice is how long before its expiry a request gets a reminder. A short request gets it when a
// quarter of its time is left.
const reminderNotice = 7 * day

// reminder returns the timer for the reminder of an open request. The +1 keeps it strictly before the expiry.
func (r *request) reminder() lapse {
	notice := min(reminderNotice, (r.until-r.asked)/4+1)
	return lapse{r.until - notice, r.number}
}

// remind tells the approvers and the asker that the request is about to expire.
func (r *request) remind(tx *command.Tx) {
	if r.until <= tx.Time || r.current(tx) != open || r.isSuspended(tx) {
		return
	}
	notify.Emit(tx, notify.Event{
		Type: notify.RequestExpiring, Request: r.id(), To: currentPaths(tx, []tree.Ref{r.asker}),
		Subject: "Reminder: request " + r.id() + " expires soon",
		Details: append(r.details(tx), notify.Detail{Key: "expires", Value: calendar.Format(r.until)}),
		Hint:    "To read it, run: acquired request show " + r.id(),
	})
}
