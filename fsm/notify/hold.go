package notify

import (
	"iter"
	"math"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/pause"
	"acquired/fsm/tree"
)

// Restoring a backup brings back messages that may have been sent since the backup. To avoid duplicates, the
// restore puts them on hold by setting their due time to heldDue. They then sort at the front of their queue, where
// the leader skips them until an operator resumes the cluster.

const (
	heldKind = "notifications"
	// heldDue is the due time of a held message.
	heldDue = 0
)

func init() {
	pause.Define(pause.Effect{
		Kind: heldKind, What: "notifications that may have been sent already", Action: "send them", CanDiscard: true,
		Hold: holdMessages, Waiting: describeHeld, Release: releaseHeld,
	})
}

func isHolding(r kv.Reader) bool {
	_, holds := pause.Holding(r, heldKind)
	return holds
}

// holdMessages puts the backup's pending messages on hold, except for those that are known to be unsent. It reports
// whether notifications need a hold at all.
func holdMessages(tx *command.Tx, r *command.Restore) bool {
	// Even without held messages, the restored cluster could emit events again that it has already sent. That is
	// ruled out only if the replaced state is complete, and has queued nothing since the backup.
	holds := !pause.KnowsSince(r) || sequence.Last(r.Cluster) > sequence.Last(r.Backup)
	for _, d := range AllDestinations(tx) {
		unsent := d.knownUnsent(r)
		for m := range between(r.Backup, position{queue: d.queue}, math.MaxInt64) {
			neverDue := m.attempts == 0 && m.position.due > tx.Time
			if m.position.due != heldDue && (neverDue || unsent[m.deliveryID()]) {
				continue
			}
			messages.Delete(tx.Tx, m.position)
			m.position.due = heldDue
			messages.Insert(tx.Tx, m)
			holds = true
		}
	}
	return holds
}

// deliveryID identifies a message of a destination through all attempts to send it.
type deliveryID struct {
	event     string
	recipient uint64
}

func (m *Message) deliveryID() deliveryID { return deliveryID{m.ID, m.Recipient.NodeID} }

// knownUnsent returns the messages that were still pending, and not on hold, in the state that the restore
// replaces. It returns nil if that state does not show everything that happened since the backup.
func (d *Destination) knownUnsent(r *command.Restore) map[deliveryID]bool {
	if !pause.KnowsSince(r) {
		return nil
	}
	unsent := make(map[deliveryID]bool)
	for m := range between(r.Cluster, position{queue: d.queue, due: heldDue + 1}, math.MaxInt64) {
		unsent[m.deliveryID()] = true
	}
	return unsent
}

// mayBeRepeat reports whether a new event could repeat an event from before a restore. While the cluster catches
// up, timers fire again, and usage that is reported again passes the same thresholds.
func (m *Message) mayBeRepeat(tx *command.Tx) bool {
	if tx.Format < pause.Format {
		return false
	}
	p, holds := pause.Holding(tx, heldKind)
	// An event is new if the cluster has caught up, or if the event is about a node created after the restore.
	if !holds || tx.Time >= p.CaughtUp() || tree.IndexOfBirth(m.aboutNodeID) > p.Index {
		return false
	}
	isWarning := m.Type.isRoutine() || m.Type == AllocationEnded || m.Type == AllocationExhausted || m.Type == BudgetExhausted ||
		m.Type == BillUnpaid || m.Type == FundsRefused
	// Besides warnings, the events of the restore itself and of the cluster's own commands can be repeats.
	return isWarning || tx.Index == p.Index || tx.Caller.Principal == command.System
}

// heldDigest returns the recipient's digest that a restore holds.
func (d *Destination) heldDigest(tx *command.Tx, recipient tree.Ref) (Message, bool) {
	for m := range digestsByRecipient.Scan(tx, kv.Uint64Key(recipient.NodeID), nil, false) {
		return m, m.position.queue == d.queue && m.position.due == heldDue
	}
	return Message{}, false
}

func (d *Destination) heldMessages(r kv.Reader) iter.Seq[Message] {
	return between(r, position{queue: d.queue}, heldDue)
}

func describeHeld(r kv.Reader) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, d := range AllDestinations(r) {
			for m := range d.heldMessages(r) {
				to := d.Name
				if m.Recipient.Path != "" {
					to += " to " + string(m.Recipient.Current(r))
				}
				if !yield(to + ": " + m.Subject) {
					return
				}
			}
		}
	}
}

func releaseHeld(tx *command.Tx, discard bool) (done bool) {
	if !discard {
		return true // held messages are already due, so the leader sends them once the hold ends
	}
	for _, d := range AllDestinations(tx) {
		page := first(d.heldMessages(tx), pause.Step)
		if len(page) == 0 {
			continue
		}
		for _, m := range page {
			messages.Delete(tx.Tx, m.position)
			d.Pending--
			d.Dropped++
		}
		destinations.Put(tx.Tx, d)
		return false
	}
	return true
}
