package sale

import (
	"iter"

	"acquired/fsm/audit"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/schema"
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
	for _, s := range leading(openSales.All(tx), maxExpired, func(s *sale) bool { return s.expires <= tx.Time }) {
		tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "usage.expire_sale", ""
		s.cancel(tx, expired)
		audit.End(tx, nil)
		if tx.StepDone() {
			return
		}
	}
	for _, s := range leading(endedSales.All(tx), maxDeleted, func(s *sale) bool { return schema.KeptUntil(tx, s.started) <= tx.Time }) {
		endedSales.Delete(tx.Tx, timeKey{s.started, s.id})
	}
}

// leading returns the first sales, up to a limit or to one that is not due.
func leading(all iter.Seq[sale], limit int, isDue func(*sale) bool) (due []sale) {
	for s := range all {
		if len(due) == limit || !isDue(&s) {
			break
		}
		due = append(due, s)
	}
	return due
}

// expireIfDue is for a sale that Expire has not reached yet.
func (s *sale) expireIfDue(tx *command.Tx) {
	if s.state == reserved && s.expires <= tx.Time {
		s.cancel(tx, expired)
	}
}
