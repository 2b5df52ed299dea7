package posting

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// PersonalRule removes an erased person's name from the reasons of postings in open monthly files. Closed files stay
// unchanged, because the finance office has booked them. Their postings are marked in erasedReasons instead.
var PersonalRule = personal.For(Table, personal.Rule[Posting]{
	Kind:  "monthly files",
	Erase: eraseReason,
	Merge: func(into, from *Posting) { into.Amount = schema.Add(into.Amount, from.Amount) },
})

func eraseReason(tx *command.Tx, person *personal.Person, p *Posting) (keep bool) {
	if person.Format5 || !IsClosed(tx, p.FileMonth) {
		p.Reason = person.ScrubReason(p.Reason)
	} else if person.ScrubReason(p.Reason) != p.Reason {
		erasedReasons.Put(tx.Tx, p.Key())
	}
	return true
}

// erasedReasons marks the closed postings that name an erased person.
var erasedReasons = kv.NewTable(&schema.Tables, "usage/posting_erased",
	func(k *Key, f kv.Fields) kv.Fields { return f.Int(&k.fileMonth).With(k.Fields) }, func(k Key) Key { return k }, 0)

// NamesErasedPerson reports whether the reason must not be shown outside the monthly file.
func (p *Posting) NamesErasedPerson(r kv.Reader) bool { return erasedReasons.Ref(r, p.Key()) != nil }

// NoteRule erases a person in the reasons of notes.
func NoteRule() personal.TableRule {
	rule := schema.ReasonRule(func(n *Note) []*string { return []*string{&n.Reason} })
	rule.Merge = func(into, from *Note) { into.Amount = schema.Add(into.Amount, from.Amount) }
	return personal.For(notes, rule)
}
