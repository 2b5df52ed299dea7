package notify

import (
	"iter"
	"math"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/userlimit"
	"acquired/fsm/tree"
)

// Limits of each destination.
const (
	maxPending = 100_000
	maxFailed  = 1000
)

// A Message is an event in the queue of a destination.
type Message struct {
	Event
	// ID is the same in all messages of an event, and in all attempts to send them.
	ID string
	// Time is the log time of the event.
	Time int64
	// Recipient is whom a mail is for. It is zero for a webhook, and for a waiting request whose
	// approvers are not determined yet.
	Recipient tree.Ref

	position position
	// aboutNodeID is the unique id of the node at Event.About, which tells it from a later node with the same path.
	aboutNodeID uint64
	attempts    uint32
	lastError   string
	// cause is the user against whose per-user limit a pending message counts. Since format 4.
	cause userlimit.User
	// Digest is set for a mail of routine warnings. Since format 4.
	Digest Digest
}

func (m *Message) fields(f kv.Fields) kv.Fields {
	f = f.With(m.position.fields, m.Event.fields, m.Recipient.Fields).Text(&m.ID, &m.lastError)
	if f = f.Int(&m.Time).Uint(&m.aboutNodeID).Uint32(&m.attempts); f.End(m.cause == userlimit.User{} && m.Digest.opened == 0) {
		return f
	}
	if f = f.With(m.cause.Fields); f.End(m.Digest.opened == 0) {
		return f
	}
	return m.Digest.fields(f)
}

// position orders the messages of a queue.
type position struct {
	// queue is Destination.queue for pending messages, and one more for failed ones.
	queue uint64
	// due is the log time of the next attempt, or at which the message failed.
	due      int64
	sequence uint64
}

func (p *position) fields(f kv.Fields) kv.Fields { return f.Uint(&p.queue, &p.sequence).Int(&p.due) }

// AppendKey implements kv.Key.
func (p position) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(kv.AppendUint64Key(b, p.queue), uint64(p.due)), p.sequence)
}

var messages = kv.NewTable(&Schema, "notify/message", (*Message).fields, func(m Message) position { return m.position }, 0)

// between yields the messages of one queue, starting at from, that are due by the log time until.
func between(r kv.Reader, from position, until int64) iter.Seq[Message] {
	return messages.Between(r, from, position{from.queue, until, math.MaxUint64})
}

// first returns up to n messages.
func first(all iter.Seq[Message], n int) (found []Message) {
	for m := range all {
		if found = append(found, m); len(found) == n {
			break
		}
	}
	return found
}

// head returns the first n messages of a queue.
func head(r kv.Reader, queue uint64, n int) []Message {
	return first(between(r, position{queue: queue}, math.MaxInt64), n)
}

// counter numbers events, messages and queues.
type counter struct{ last uint64 }

func (c *counter) fields(f kv.Fields) kv.Fields { return f.Uint(&c.last) }

const counterKey = kv.StringKey("sequence")

var counters = kv.NewTable(&Schema, "notify/counter", (*counter).fields, func(counter) kv.StringKey { return counterKey }, kv.Resident)

var sequence = kv.NewCounter(&Schema, kv.Counter{
	Name: "notifications", PerSecond: 10_000,
	Last: func(r kv.Reader) uint64 {
		c, _ := counters.Get(r, counterKey)
		return c.last
	},
	Raise: func(tx *kv.Tx, last uint64) { counters.Put(tx, counter{last}) },
})

func nextSequence(tx *command.Tx) uint64 { return sequence.Next(tx.Tx) }

// The methods below change the counts of the destination, which the caller must then store.

// enqueueAt adds a message. The message fails instead if the queue is full, or its user has reached pendingLimit.
func (d *Destination) enqueueAt(tx *command.Tx, m Message, due int64) {
	if d.Pending >= maxPending {
		d.fail(tx, m, "the backlog was full")
		return
	}
	if pendingLimit.Reached(tx, m.cause) {
		d.failOverLimit(tx, m)
		return
	}
	d.schedule(tx, m, due)
}

// enqueueMail adds a copy of the message for each recipient who has an e-mail address.
func (d *Destination) enqueueMail(tx *command.Tx, m Message, to []path.Path, due int64) {
	m.To = nil
	for i, p := range to {
		if _, email := ContactOf(tx, p, tx.Time); email != "" && !slices.Contains(to[:i], p) {
			m.Recipient = tree.RefTo(tx, p)
			if tx.Format >= 4 && m.Type.isRoutine() {
				d.addToDigest(tx, m, due == heldDue)
			} else {
				d.enqueueAt(tx, m, due)
			}
		}
	}
}

func (d *Destination) schedule(tx *command.Tx, m Message, due int64) {
	m.position = position{d.queue, due, nextSequence(tx)}
	messages.Insert(tx.Tx, m)
	d.Pending++
}

// fail adds a message to the queue of failed messages, and drops the oldest failed message if that queue is full.
func (d *Destination) fail(tx *command.Tx, m Message, reason string) {
	if d.Failed == maxFailed {
		messages.Delete(tx.Tx, head(tx, d.failedQueue(), 1)[0].position)
		d.Failed--
		d.Dropped++
	}
	m.cause = userlimit.User{}
	m.position, m.lastError = position{d.failedQueue(), tx.Time, nextSequence(tx)}, reason
	messages.Insert(tx.Tx, m)
	d.Failed++
}
