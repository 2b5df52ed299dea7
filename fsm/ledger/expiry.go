package ledger

import (
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Due returns the log time of the ledger's next timed event: a hold's expiry, a document's deadline, or
// midnight UTC, when daily limits reset. ok is false if the log has no time yet.
func Due(r kv.Reader, now int64) (nanos int64, ok bool) {
	nanos = (now/day + 1) * day
	for expiry := range holdExpiries.All(r) {
		nanos = min(nanos, expiry.nanos)
		break
	}
	return nextDeadline(r, now, nanos), now > 0
}

// Expire releases the holds that have expired, up to the limit for one log entry. It returns false if
// some are left. It runs before commands, so that none sees an expired hold that still reserves money.
func Expire(tx *command.Tx) (all bool) {
	var due []holdExpiry
	all = true
	for expiry := range holdExpiries.All(tx) {
		if expiry.nanos > tx.Time {
			break
		}
		if !tx.Expire() {
			all = false
			break
		}
		due = append(due, expiry)
	}
	if len(due) == 0 {
		return all
	}
	tx.Caller = command.Caller{Principal: command.System}
	tx.Command = "ledger.expire"
	tx.RequestID = ""
	b := openBook(tx, 1)
	for _, expiry := range due {
		b.expire(expiry.hold)
	}
	if err := b.close(); err != nil {
		panic("ledger: what has expired cannot be released: " + err.Error())
	}
	b.note(&command.Note{What: "holds that expired: " + strconv.Itoa(len(due)) + ", the first " + due[0].hold})
	return all
}

func (b *book) expire(name string) {
	h, ok := findHold(b.tx, name)
	if !ok || h.state != holdOpen {
		panic("ledger: a hold that is not open expires: " + name)
	}
	before := h
	rest := h.remaining()
	b.current = stepContext{name: name, hold: name, document: h.document}
	if err := b.addEntry(lapsed, b.accountByID(h.debit), b.accountByID(h.credit), rest); err != nil {
		panic("ledger: a hold that expired cannot be released: " + err.Error())
	}
	h.consume(rest, &h.expired, holdExpired)
	b.writeHold(&before, &h)
}
