package sale

import (
	"iter"

	"acquired/fsm/audit"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// A log entry expires at most maxExpired sales, and deletes at most maxDeleted.
const (
	maxExpired = 200
	maxDeleted = 1000
)

// Due returns the log time at which Expire next has work.
func Due(r kv.Reader) (nanos int64, ok bool) {
	nanos = schema.MaxTime
	for s := range openSales.All(r) {
		nanos, ok = s.expires, true
		break
	}
	for s := range endedSales.All(r) {
		return min(nanos, schema.KeptUntil(r, s.started)), true
	}
	return nanos, ok
}

// Expire releases the reservations that have expired, and deletes the sales whose records are past their retention.
func Expire(tx *command.Tx) {
	if tx.Format < Format {
		return
	}
	hasExpired := func(s *sale) bool { return s.expires <= tx.Time }
	for _, s := range collectDue(openSales.All(tx), maxExpired, hasExpired) {
		tx.Caller = command.Caller{Principal: command.System}
		tx.Command = "usage.expire_sale"
		tx.RequestID = ""
		s.cancel(tx, expired)
		audit.End(tx, nil)
		if tx.StepDone() {
			return
		}
	}
	isPastRetention := func(s *sale) bool { return schema.KeptUntil(tx, s.started) <= tx.Time }
	for _, s := range collectDue(endedSales.All(tx), maxDeleted, isPastRetention) {
		endedSales.Delete(tx.Tx, timeKey{s.started, s.id})
	}
}

// collectDue returns the first sales, up to a limit or to one that is not due.
func collectDue(all iter.Seq[sale], limit int, isDue func(*sale) bool) (due []sale) {
	for s := range all {
		if len(due) == limit || !isDue(&s) {
			break
		}
		due = append(due, s)
	}
	return due
}

// expireIfDue expires an open sale whose time is up, in case Expire has not reached it yet.
func (s *sale) expireIfDue(tx *command.Tx) {
	if s.state == reserved && s.expires <= tx.Time {
		s.cancel(tx, expired)
	}
}
