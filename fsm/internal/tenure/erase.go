package tenure

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/internal/personal"
	"acquired/fsm/kv"
)

// Rule exports a person's former names. Erase removes them.
var Rule = personal.For(periods, personal.Rule[Period]{
	Kind: "former names",
	Export: func(_ kv.Reader, _ *personal.Person, p *Period, out *personal.Record) {
		out.Text("name", p.Name).Time("from", p.Since).Time("until", p.Until)
	},
})

// Erase removes a name from those of its periods for whose start there is a pseudonym.
func Erase(tx *command.Tx, name string, isHeld bool, pseudonymAt func(int64) string) {
	for _, stored := range slices.Collect(OfName(tx, name)) {
		p := stored
		p.Pseudonym = pseudonymAt(p.Since)
		if p.Holder.Born != 0 || !isHeld { // a restore needs the name of a present holder
			p.Name = ""
		}
		if p.Pseudonym != "" && p != stored {
			periods.Put(tx.Tx, p)
		}
	}
	h, found := heads.Get(tx, hashOf(name))
	if isHeld || found && !h.isVacant || h.pseudonym != "" {
		return
	}
	h.hash, h.isVacant, h.pseudonym = hashOf(name), true, pseudonymAt(h.since)
	if h.pseudonym != "" {
		heads.Put(tx.Tx, h)
	}
}
