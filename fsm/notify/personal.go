package notify

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
)

// Personal deletes the mail that waits for a person, and erases the person from other messages.
var Personal = &personal.Hook{Rules: []personal.TableRule{
	personal.For(messages, personal.Rule[Message]{Kind: "notifications", Owns: isAddressedTo, Export: exportMessage, Erase: eraseMessage}),
	personal.For(destinations, personal.Rule[Destination]{Kind: "mail and webhook settings", Erase: eraseLastError}),
}}

func isAddressedTo(_ kv.Reader, p *personal.Person, m *Message) bool {
	isInvitee := func(d Detail) bool { return d.Key == "address" && p.HasAddress(d.Value) }
	return m.Recipient.NodeID == p.ID || m.Type == MemberInvited && slices.ContainsFunc(m.Details, isInvitee)
}

func exportMessage(_ kv.Reader, _ *personal.Person, m *Message, out *personal.Record) {
	out.Time("time", m.Time).Text("type", string(m.Type)).Text("subject", m.Subject)
}

func eraseMessage(tx *command.Tx, p *personal.Person, m *Message) (keep bool) {
	if isAddressedTo(tx, p, m) {
		uncount(tx, m)
		return false
	}
	p.ScrubAll(m.Time, &m.lastError)
	m.Event.erase(p, m.Time)
	for i := range m.Digest.warnings {
		w := &m.Digest.warnings[i]
		w.event.erase(p, w.time)
	}
	return true
}

// uncount takes a message out of the counts of its destination.
func uncount(tx *command.Tx, m *Message) {
	for d := range destinations.All(tx) {
		switch m.position.queue {
		case d.queue:
			d.Pending--
		case d.failedQueue():
			d.Failed--
		default:
			continue
		}
		destinations.Put(tx.Tx, d)
	}
}

// erase removes the person from the texts of an event that happened at the log time at.
func (e *Event) erase(p *personal.Person, at int64) {
	isAboutPerson := slices.ContainsFunc(e.Details, func(d Detail) bool { return p.HeldAt(path.Path(d.Value), at) })
	p.ScrubAll(at, &e.Subject, &e.Hint, (*string)(&e.About))
	for i := range e.To {
		p.ScrubAll(at, (*string)(&e.To[i]))
	}
	for i := range e.Details {
		detail := &e.Details[i]
		p.ScrubAll(at, &detail.Value)
		if isAboutPerson && detail.Verbatim {
			detail.Value = p.ScrubOwn(detail.Value)
		}
	}
}

// eraseLastError scrubs the person from a destination's last error, because mail servers quote the addresses that
// they refuse.
func eraseLastError(_ *command.Tx, p *personal.Person, d *Destination) (keep bool) {
	p.ScrubAll(personal.UnknownTime, &d.Error)
	return true
}
