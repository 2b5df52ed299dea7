package tenure

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// Rule exports a person's former names. Erase removes them.
var Rule = personal.For(periods, personal.Rule[Period]{
	Kind: "former names",
	Export: func(_ kv.Reader, _ *personal.Person, p *Period, out *personal.Record) {
		out.Text("name", p.Name).Time("from", p.Since).Time("until", p.Until)
	},
})

// Erase removes a path or login from the record of who held it when. pseudonymAt returns the replacement for the
// period that starts at a time, or "" to leave that period alone. isHeld says whether somebody has the name today.
func Erase(tx *command.Tx, name string, isHeld bool, pseudonymAt func(int64) string) {
	for _, stored := range slices.Collect(OfName(tx, name)) {
		p := stored
		p.Pseudonym = pseudonymAt(p.Since)
		if p.Holder.NodeID != 0 || !isHeld { // a restore needs the name of a present holder
			p.Name = ""
		}
		if p.Pseudonym != "" && p != stored {
			periods.Put(tx.Tx, p)
		}
	}
	// The head is the name's present period. It gets a pseudonym only if nobody holds the name and it has none yet.
	h, found := heads.Get(tx, hashOf(name))
	if isHeld || found && !h.isVacant || h.pseudonym != "" {
		return
	}
	h.hash, h.isVacant, h.pseudonym = hashOf(name), true, pseudonymAt(h.since)
	if h.pseudonym != "" {
		heads.Put(tx.Tx, h)
	}
}
