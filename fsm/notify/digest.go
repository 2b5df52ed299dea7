package notify

import (
	"slices"
	"strconv"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// Routine warnings, such as a low budget, are mailed to each person at most once a day. The first warning after a
// quiet day is sent at once. Later warnings are collected in one message, the digest, which is due a day after the
// previous mail.

const (
	// maxDigest is how many warnings a digest lists after its first. It only counts the others.
	maxDigest = 100
	// A digest accepts no more warnings within digestMargin of its due time, because the leader may already be
	// sending it.
	digestMargin = 60 * calendar.Second

	// The annotation with which a principal opts out.
	tagDigest, digestOff = "digest", "off"
)

func (t Type) isRoutine() bool {
	return t == AllocationLow || t == AllocationEnding || t == BudgetLow || t == JobsWaiting
}

// A Digest holds the warnings that joined a message after its own event.
type Digest struct {
	// opened is the log index at which the message was queued.
	opened   uint64
	warnings []warning
	// Omitted counts the warnings beyond maxDigest.
	Omitted uint64
}

type warning struct {
	event       Event
	time        int64
	aboutNodeID uint64
}

func (d *Digest) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&d.opened, &d.Omitted), &d.warnings, maxDigest, func(w *warning, f kv.Fields) kv.Fields {
		return w.event.fields(f).Int(&w.time).Uint(&w.aboutNodeID)
	})
}

// IsDigest reports whether the message is a mail of routine warnings.
func (m *Message) IsDigest() bool { return m.Digest.opened != 0 }

var digestsByRecipient = kv.NewIndex(&Schema, messages, "notify/digest_by_recipient", func(m Message, add func(kv.Uint64Key)) {
	if m.IsDigest() {
		add(kv.Uint64Key(m.Recipient.NodeID))
	}
})

// wantsDigest reports whether a principal has not opted out.
func wantsDigest(r kv.Reader, p path.Path, now int64) bool {
	return !slices.ContainsFunc(tree.Texts(r, p), func(text tree.Text) bool {
		return text.Tag == tagDigest && text.Text == digestOff && text.InForce(now)
	})
}

// addToDigest adds a routine warning to its recipient's next digest. If held is set, it uses the digest that is on
// hold after a restore instead: see hold.go.
func (d *Destination) addToDigest(tx *command.Tx, m Message, held bool) {
	if !wantsDigest(tx, m.Recipient.Path, tx.Time) {
		return
	}
	find := d.openDigest
	if held {
		find = d.heldDigest
	}
	if digest, ok := find(tx, m.Recipient); ok {
		if len(digest.Digest.warnings) < maxDigest {
			digest.Digest.warnings = append(slices.Clone(digest.Digest.warnings), warning{m.Event, m.Time, m.aboutNodeID})
		} else {
			digest.Digest.Omitted++
		}
		messages.Put(tx.Tx, digest)
		return
	}
	m.Digest.opened = tx.Index
	if held {
		d.enqueueAt(tx, m, heldDue)
		return
	}
	// The recipient's suppression record holds the earliest time for the next digest.
	key := suppressionKey(tagDigest + " " + strconv.FormatUint(m.Recipient.NodeID, 10))
	quiet, found := suppressions.Get(tx, kv.StringKey(key))
	if found {
		suppressionsByTime.Delete(tx.Tx, quiet)
	}
	due := max(tx.Time, quiet.until)
	suppress(tx, suppression{key, due + calendar.Day})
	d.enqueueAt(tx, m, due)
}

// openDigest returns the recipient's last pending digest, unless the leader may have read it for sending.
func (d *Destination) openDigest(tx *command.Tx, recipient tree.Ref) (Message, bool) {
	before := position{queue: d.failedQueue()}
	for m := range digestsByRecipient.Scan(tx, kv.Uint64Key(recipient.NodeID), before, true) {
		unsent := m.Digest.opened == tx.Index || m.attempts == 0 && m.position.due > tx.Time+digestMargin
		return m, m.position.queue == d.queue && unsent
	}
	return Message{}, false
}

// Parts returns a message for each event in this one. It returns none for a digest whose recipient has
// opted out since it was queued.
func (m *Message) Parts(v *command.ReadView) []Message {
	if m.IsDigest() && !wantsDigest(v, m.Recipient.Current(v), v.Time) {
		return nil
	}
	parts := []Message{*m}
	for _, w := range m.Digest.warnings {
		parts = append(parts, Message{Event: w.event, Time: w.time, aboutNodeID: w.aboutNodeID, Recipient: m.Recipient})
	}
	return parts
}
