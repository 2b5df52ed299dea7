package identity

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/facts"
	"acquired/fsm/internal/personal"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// erasedPath is the revocation of a path that may no longer be stored. Certificates name a path, and an
// operator's works without a node, so forgetting the path would make them valid again.
type erasedPath struct {
	digest    string
	revokedAt int64
}

func (e *erasedPath) fields(f kv.Fields) kv.Fields { return f.Text(&e.digest).Int(&e.revokedAt) }

var erasedPaths = kv.NewTable(&Schema, "identity/erased_path", (*erasedPath).fields,
	func(e erasedPath) kv.StringKey { return kv.StringKey(e.digest) }, kv.Resident)

var _ = facts.Ignore(facts.InLine, erasedPaths)

// raise stores the revocation, unless there is a later one.
func (e erasedPath) raise(tx *command.Tx) {
	if stored, _ := erasedPaths.Get(tx, kv.StringKey(e.digest)); e.revokedAt > stored.revokedAt {
		erasedPaths.Put(tx.Tx, e)
	}
}

// revokeErasedPaths revokes the certificates that a person got, except at a path that somebody else has now.
func revokeErasedPaths(tx *command.Tx, p *personal.Person) {
	for _, held := range p.Tenures {
		if n := tree.Find(tx, held.Path); n == nil || n.Born == p.ID {
			revokePathUntil(tx, held.Path, held.Until)
		}
	}
}

// revokePathUntil revokes the certificates and external tokens of whoever had a path until a time.
func revokePathUntil(tx *command.Tx, p path.Path, until int64) {
	// The certificate of a successor must work at once, although it is backdated to a whole second.
	erasedPath{personal.Digest(string(p)), until - certificateBackdating - second}.raise(tx)
}

// erasedAt returns the time of revokePathUntil, or 0. It costs nothing until a path is erased or reused.
func erasedAt(r kv.Reader, p path.Path) (at int64) {
	if erasedPaths.Untyped().IsEmpty(r) {
		return 0
	}
	e, _ := erasedPaths.Get(r, kv.StringKey(personal.Digest(string(p))))
	return e.revokedAt
}

func restoreErasedPaths(tx *command.Tx, cluster kv.Reader) {
	for e := range erasedPaths.All(cluster) {
		e.raise(tx)
	}
}
