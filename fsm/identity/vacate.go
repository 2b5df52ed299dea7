package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// Certificates and external tokens name a path, but belong to the person who had it when they were issued.
// They are permanently revoked when that person vacates the path, by being renamed or removed.

// endCredentialsOfPath revokes the certificates and external tokens issued for a path up to the given time.
func endCredentialsOfPath(tx *command.Tx, p path.Path, until int64) {
	if tx.Format < StandingFormat {
		return
	}
	kv.MeterOf(tx).Uncounted(func() { // unmetered, so that a change that fit format 5's work budget still fits
		if record := recordOf(tx, p); record.vacatedAt < until {
			record.path, record.vacatedAt = p, until
			revocationRecords.Put(tx.Tx, record)
		}
	})
}

// wasVacatedSince reports whether a principal at the path was renamed or removed at or after the given time.
func (p *revocationRecord) wasVacatedSince(at int64) bool {
	return p.vacatedAt != 0 && at <= p.vacatedAt
}

// isFormerOperator reports whether a reference is to an operator without a node id, whose path has been
// vacated since the given time.
func isFormerOperator(r kv.Reader, who tree.Ref, since int64) bool {
	if who.NodeID != 0 {
		return false
	}
	var record revocationRecord
	kv.MeterOf(r).Uncounted(func() { record = revocationsOf(r, who.Path) }) // format 5 did not have this read
	return record.wasVacatedSince(since)
}

// issuedAt returns when the caller's credential was issued, corrected for the backdating of certificates.
func issuedAt(caller *command.Caller) int64 {
	if caller.Method == command.ByCertificate {
		return caller.Issued + certificateBackdating
	}
	return caller.Issued
}

// checkVacate refuses to remove or rename the user of the calling operator, or of the last operator.
func checkVacate(tx *command.Tx, p path.Path) error {
	if err := keepOperator(tx, p); err != nil && IsPrincipal(tree.Find(tx, p)) {
		return err
	}
	return nil
}

// checkRename is like checkVacate, but also protects the last operator at the new path. An operator that is
// not in the tree would inherit the revocation, disabled state or expiry of a user renamed to its path.
func checkRename(tx *command.Tx, from, to path.Path) error {
	err := keepOperator(tx, to)
	if err != nil && (Disabled(tx, from) || EndOf(tx, from) != 0 || RevokedAt(tx, from) != 0) {
		return err
	}
	return checkVacate(tx, from)
}
