package posting

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/personal"
	"acquired/fsm/usage/internal/schema"
)

// PersonalRule erases a person in the reasons of open files. The finance office has booked the closed ones.
var PersonalRule = personal.For(Table, personal.Rule[Posting]{
	Kind:  "monthly files",
	Erase: eraseReason,
	Merge: func(into, from *Posting) { into.Amount = schema.Add(into.Amount, from.Amount) },
})

func eraseReason(tx *command.Tx, person *personal.Person, p *Posting) (keep bool) {
	if person.Format5 || !IsClosed(tx, p.FileMonth) {
		p.Reason = person.ScrubReason(p.Reason)
	}
	return true
}
