package kv

import "slices"

// Overlay gives a transaction that tries changes out on the version of the view.
// It is never committed: Commit panics. It is no transaction of the store, which
// goes on beside it, and any number of them may be open; one goroutine uses each.
// The view must stay open for as long.
func (v *View) Overlay() *Tx {
	base := v.v
	return &Tx{view: v, base: base, scans: new(scans), roots: slices.Clone(base.roots), workspace: newWorkspace(len(base.roots)), work: v.work}
}

// snapshot lets an overlay read through the session of its view.
func (tx *Tx) snapshot() Snapshot {
	if tx.view != nil {
		return tx.view.stored()
	}
	return tx.base.snapshot
}
