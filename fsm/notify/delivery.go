package notify

import (
	"math"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
)

// The leader sends queued notifications to their destinations (the mail server and webhooks). This file selects the
// messages that are due, and records the results of sending them.

// RecordDeliveries records what the leader has sent to a destination, and what it failed to send.
var RecordDeliveries = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "notify.record_deliveries", command.Internal, recordDeliveries))))

const (
	maxBackoff = 5 * 60 * calendar.Second
	// A message moves to the failed queue after maxAttempts, which take about three days with backoff.
	maxAttempts = 870
)

// backoff starts at a second and doubles with each failure, of a message or of a destination.
func backoff(failures uint32) int64 {
	return min(int64(calendar.Second)<<min(failures-1, 20), maxBackoff)
}

// Due returns up to n messages that are due by the log time now. It skips messages that a restore has put on hold.
func (d *Destination) Due(r kv.Reader, now int64, n int) []Message {
	if d.Pending == 0 || d.IsPaused(now) {
		return nil
	}
	from := position{queue: d.queue}
	if isHolding(r) {
		from.due = heldDue + 1
	}
	return first(between(r, from, now), n)
}

// Result returns the result of an attempt to send the message, for RecordDeliveries.
func (m *Message) Result(outcome statev1.Delivery_Outcome) *statev1.Delivery {
	return &statev1.Delivery{DueUnixNanos: m.position.due, Sequence: m.position.sequence, Outcome: outcome}
}

// ForRecipient returns the event as the recipient of a mail may see it now, and the recipient's
// current path. ok is false if the recipient was removed or disabled, or may not View Event.About.
func (m *Message) ForRecipient(v *command.ReadView) (e Event, to path.Path, ok bool) {
	n := m.Recipient.Find(v)
	if n == nil || identity.Disabled(v, n.Path) {
		return e, "", false
	}
	if m.About != "" {
		about := tree.Ref{Path: m.About, NodeID: m.aboutNodeID}.Find(v)
		if about == nil || !acl.Permits(v, v.Time, n.Path, command.View, about.Path) {
			return e, "", false
		}
	}
	names := acl.NamesFor(v, &command.Caller{Principal: n.Path}, v.Time)
	e = m.Event
	e.Subject, e.Hint, e.Details = names.In(e.Subject), names.In(e.Hint), slices.Clone(e.Details)
	for i, detail := range e.Details {
		if !detail.Verbatim {
			e.Details[i].Value = names.In(detail.Value)
		}
	}
	return e, n.Path, true
}

func recordDeliveries(tx *command.Tx, req *statev1.RecordDeliveriesRequest) (*statev1.RecordDeliveriesResponse, error) {
	d, ok := destinations.Get(tx, kv.StringKey(req.Destination))
	if !ok { // removed meanwhile
		return &statev1.RecordDeliveriesResponse{}, nil
	}
	// Ignore failures that happened under earlier settings of the destination, because the new settings may work.
	current := req.Version == d.Version
	for _, result := range req.Deliveries {
		if current || result.Outcome == statev1.Delivery_DELIVERED {
			d.record(tx, result)
		}
	}
	if current && req.Cursor != "" { // newer settings may have another cursor, or more kinds
		d.setCursor(tx, req.Cursor)
		d.Delivered += uint64(req.Changes)
		d.endBackoff()
	}
	if current && req.Error != "" {
		d.failures++
		d.Error, d.retryAt = req.Error, tx.Time+backoff(d.failures)
	}
	destinations.Put(tx.Tx, d)
	return &statev1.RecordDeliveriesResponse{}, nil
}

// record applies the result of one attempt to send a message.
func (d *Destination) record(tx *command.Tx, result *statev1.Delivery) {
	m, ok := messages.Get(tx, position{d.queue, result.DueUnixNanos, result.Sequence})
	if !ok { // an earlier leader has recorded it
		return
	}
	messages.Delete(tx.Tx, m.position)
	d.Pending--
	switch result.Outcome {
	case statev1.Delivery_DELIVERED:
		d.Delivered++
		d.endBackoff()
	case statev1.Delivery_REPLACED: // the leader has determined the recipients, who each get their own copy
		to := make([]path.Path, len(result.Recipients))
		for i, p := range result.Recipients {
			to[i] = path.Path(p)
		}
		d.enqueueMail(tx, m, to, tx.Time)
	default:
		m.attempts++
		m.lastError = result.Error
		if result.Outcome == statev1.Delivery_REJECTED || m.attempts >= maxAttempts {
			d.fail(tx, m, result.Error)
		} else {
			d.schedule(tx, m, tx.Time+backoff(m.attempts))
		}
	}
}

// maxResumed bounds the work of resume. Further messages are due within maxBackoff anyway.
const maxResumed = 1000

// resume makes the destination and its deferred messages due now, after an operator has fixed something.
func (d *Destination) resume(tx *command.Tx) {
	d.endBackoff()
	for _, m := range first(between(tx, position{queue: d.queue, due: tx.Time + 1}, math.MaxInt64), maxResumed) {
		if m.IsDigest() && m.attempts == 0 { // this digest is waiting for its regular time, not for a retry
			continue
		}
		messages.Delete(tx.Tx, m.position)
		d.Pending--
		d.schedule(tx, m, tx.Time)
	}
}

func (d *Destination) endBackoff() { d.Error, d.failures, d.retryAt = "", 0, 0 }
