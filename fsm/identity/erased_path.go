package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree"
)

// erasedPath stores the revocation times of an erased person's path. The key is the path's digest, because the path
// itself is personal data. Deleting the times would make revoked certificates valid again, because certificates
// name a path, and an operator's certificate works even without a node at that path.
type erasedPath struct {
	digest string
	// revokedAt is when the path's credentials were last revoked, and vacatedAt is when a principal at the path was
	// last renamed or removed.
	revokedAt, vacatedAt int64
}

func (e *erasedPath) fields(f kv.Fields) kv.Fields {
	f = f.Text(&e.digest).Int(&e.revokedAt)
	if f.End(e.vacatedAt == 0) {
		return f
	}
	return f.Int(&e.vacatedAt)
}

var erasedPaths = kv.NewTable(&Schema, "identity/erased_path", (*erasedPath).fields,
	func(e erasedPath) kv.StringKey { return kv.StringKey(e.digest) }, kv.Resident)

var _ = facts.Ignore(facts.InLine, erasedPaths)

// raise stores e's revocation times. A stored time that is later is kept.
func (e erasedPath) raise(tx *command.Tx) {
	if stored, _ := erasedPaths.Get(tx, kv.StringKey(e.digest)); e.revokedAt > stored.revokedAt || e.vacatedAt > stored.vacatedAt {
		erasedPaths.Put(tx.Tx, erasedPath{e.digest, max(e.revokedAt, stored.revokedAt), max(e.vacatedAt, stored.vacatedAt)})
	}
}

// revokeErasedPaths revokes the certificates for each path that a person has held (p.Tenures), unless the path
// belongs to a node with another id.
func revokeErasedPaths(tx *command.Tx, p *personal.Person) {
	for _, period := range p.Tenures {
		if n := tree.Find(tx, period.Path); n == nil || n.NodeID == p.ID {
			revokePathUntil(tx, period.Path, period.Until)
		}
	}
}

// revokePathUntil revokes the certificates and external tokens of the principal that held a path until the
// given time.
func revokePathUntil(tx *command.Tx, p path.Path, until int64) {
	// Stop short of until. The next holder's certificate must work at once, although its issue time is
	// backdated and truncated to seconds.
	erasedPath{digest: personal.Digest(string(p)), revokedAt: until - certificateBackdating - second}.raise(tx)
}

// revocationsOf is like recordOf, but includes the revocations of erased paths, unless r is a past state. It
// costs no extra work until a path is erased or reused.
func revocationsOf(r kv.Reader, p path.Path) revocationRecord {
	record := recordOf(r, p)
	_, isPast := r.(*kv.PastView) // erasedPaths keeps no history
	if isPast || erasedPaths.Untyped().IsEmpty(r) {
		return record
	}
	e, _ := erasedPaths.Get(r, kv.StringKey(personal.Digest(string(p))))
	record.revokedAt = max(record.revokedAt, e.revokedAt)
	record.vacatedAt = max(record.vacatedAt, e.vacatedAt)
	return record
}

// restoreErasedPaths copies the running cluster's erased paths into a restored state, so that the restore
// does not undo their revocations.
func restoreErasedPaths(tx *command.Tx, cluster kv.Reader) {
	for e := range erasedPaths.All(cluster) {
		e.raise(tx)
	}
}
