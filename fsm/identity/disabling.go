package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree"
)

// disablingFormat is the first format that keeps who disabled a principal, and why.
const disablingFormat = 9

// Disabling says who disabled a principal, and why. It is kept until the principal is enabled or removed.
type Disabling struct {
	// By is the principal that disabled the account. It is empty if an identity source did so, or if the account
	// reached its end date.
	By     tree.Ref
	Source string
	Reason string

	// nodeID is the principal's node id, and at is the time at which it was disabled. A restore can change DisabledAt
	// without updating this record, so the record only applies while the two times are equal.
	nodeID uint64
	at     int64
}

func (d *Disabling) fields(f kv.Fields) kv.Fields {
	return f.Uint(&d.nodeID).Int(&d.at).With(d.By.Fields).Text(&d.Source, &d.Reason)
}

var disablings = kv.NewTable(&Schema, "identity/disabling", (*Disabling).fields,
	func(d Disabling) kv.Uint64Key { return kv.Uint64Key(d.nodeID) }, 0).Since(disablingFormat)

// DisablingOf returns who disabled a principal, and why. It returns the zero value if that is not known.
func DisablingOf(r kv.Reader, p path.Path) Disabling {
	d, _ := disablings.Get(r, kv.Uint64Key(tree.RefTo(r, p).NodeID))
	if d.at != DisabledAt(r, p) {
		return Disabling{}
	}
	return d
}

// ExplainDisabling records why a principal has just been disabled. by is a principal and source an identity
// source; either or both may be empty.
func ExplainDisabling(tx *command.Tx, p, by path.Path, source, reason string) {
	if tx.Format < disablingFormat {
		return
	}
	d := Disabling{Source: source, Reason: reason, nodeID: tree.RefTo(tx, p).NodeID, at: DisabledAt(tx, p)}
	if by != "" {
		d.By = tree.RefTo(tx, by)
	}
	disablings.Put(tx.Tx, d)
}

func forgetDisabling(tx *command.Tx, p path.Path) {
	if tx.Format >= disablingFormat && !disablings.Empty(tx) {
		disablings.Delete(tx.Tx, kv.Uint64Key(tree.RefTo(tx, p).NodeID))
	}
}

// disablingRule exports the reason only to the person who was disabled.
var disablingRule = personal.For(disablings, personal.Rule[Disabling]{
	Kind: "account settings",
	Owns: func(_ kv.Reader, p *personal.Person, d *Disabling) bool { return d.nodeID == p.ID },
	Export: func(_ kv.Reader, p *personal.Person, d *Disabling, out *personal.Record) {
		if d.nodeID == p.ID {
			out.Time("disabled", d.at).Text("source", d.Source).Text("reason", d.Reason)
		}
	},
	Erase: func(_ *command.Tx, p *personal.Person, d *Disabling) (keep bool) {
		d.Reason = p.Scrub(d.Reason, d.at)
		return d.nodeID != p.ID
	},
})
