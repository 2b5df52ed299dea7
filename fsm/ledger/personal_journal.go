package ledger

import (
	"strings"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
	"acquired/fsm/core/salt"
)

// journalRule exports and erases the journal. Only an entry's description can be erased.
var journalRule = personal.For(entries, personal.Rule[entry]{
	Kind: "journal entries", Owns: describesPerson, Export: exportEntry, Erase: eraseDescription, Immutable: true,
})

// describesPerson reports whether an entry's description names a person. A bare login counts only if the
// person wrote it.
func describesPerson(r kv.Reader, p *personal.Person, e *entry) bool {
	if e.description == "" {
		return false
	}
	if p.Scrub(e.description, e.time) != e.description {
		return true
	}
	if p.ScrubOwn(e.description) == e.description {
		return false
	}
	if !p.Format5 && e.isDescribedByCluster(r) {
		return false
	}
	l, _ := first(auditLinesAfter(r, e.id))
	return l.ID.Index == e.id.Index && p.Wrote(l.Command, l.What, l.Time, l.NodeID == p.ID)
}

// isDescribedByCluster reports whether another domain made the entry, such as the payment of a bill.
// Whoever caused it did not choose its words.
func (e *entry) isDescribedByCluster(r kv.Reader) bool {
	return strings.Contains(e.name, "#") || stepPurposes.Ref(r, kv.StringKey(e.name)) != nil
}

func exportEntry(r kv.Reader, _ *personal.Person, e *entry, out *personal.Record) {
	labels := labelsOf(r, e)
	out.Time("time", e.time).Text("id", e.name).Text("kind", entryKinds[e.kind])
	out.Path("debit", labels.debit).Path("credit", labels.credit)
	out.Text("amount", e.amount.Format(labels.scale)+" "+labels.asset).Text("description", e.description)
}

func eraseDescription(tx *command.Tx, p *personal.Person, e *entry) (keep bool) {
	if len(e.salt) != salt.Size || !describesPerson(tx, p, e) {
		return true
	}
	e.salt, e.description = salt.Erase(e.salt, e.description, p.ID)
	audit.NoteErased(tx, p.ID, audit.ErasedWords{ID: e.id, Positions: []uint32{0}})
	// Verify compares a hold with the entry that placed it.
	if h, ok := findHold(tx, e.hold); ok && h.id == e.id {
		h.description = e.description
		holds.Put(tx.Tx, h)
	}
	return true
}
