package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// deadline is the time at which an open cheque expires, or an open invoice becomes overdue. No money
// moves then. However, a document's state depends on the log time, so even an idle cluster must write a
// log entry to advance it.
type deadline struct {
	nanos    int64
	document string
}

func (d *deadline) fields(f kv.Fields) kv.Fields { return f.Int(&d.nanos).Text(&d.document) }

// AppendKey implements kv.Key. Times are not negative.
func (d deadline) AppendKey(b []byte) []byte {
	return kv.StringKey(d.document).AppendKey(kv.AppendUint64Key(b, uint64(d.nanos)))
}

// deadlines is derived from the documents, like an index. A past deadline stays until its document is
// settled.
var deadlines = kv.NewTable(&Schema, "ledger/deadline", (*deadline).fields,
	func(d deadline) deadline { return d }, kv.Bookkeeping)

// deadline returns the cheque's expiry. ok is false if it is spent or cancelled.
func (c *cheque) deadline() (d deadline, ok bool) {
	return deadline{c.expires, c.name}, c.state(0) == openState // time 0 ignores the expiry
}

// deadline returns the invoice's due date. ok is false if it is settled or has none.
func (i *invoice) deadline() (d deadline, ok bool) {
	return deadline{i.due, i.name}, i.due != 0 && i.state(0) == openState
}

// updateDeadline stores a deadline if it is active, and otherwise deletes it.
func updateDeadline(tx *command.Tx, d deadline, active bool) {
	if active {
		deadlines.Put(tx.Tx, d)
		return
	}
	deadlines.Delete(tx.Tx, d)
}

// nextDeadline returns the first deadline after now, or limit if that is earlier.
func nextDeadline(r kv.Reader, now, limit int64) int64 {
	for d := range deadlines.From(r, deadline{nanos: now + 1}) {
		return min(d.nanos, limit)
	}
	return limit
}
