package project

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
)

var certificateKind = command.AccessKind{
	Name: "project certificates", List: "project certificate list PROJECT", Revoke: "project certificate revoke PROJECT",
}

// OnRestore keeps revoked certificates and invitations revoked. Memberships whose end has passed since the
// backup expire with the first log entry.
func OnRestore(tx *command.Tx, r *command.Restore) {
	InheritCertificates(tx, r.Cluster)
	if tx.Format < 4 {
		return
	}
	restoreInvitations(tx, r)
	for saved := range certificates.All(r.Backup) {
		if _, revoked := saved.RevokedAt(r.Backup); revoked || saved.Expires <= tx.Time {
			continue
		}
		// For the restore's report, count whether each certificate that was valid in the backup still works. That
		// requires the same seed, from which the certificate authorities are derived.
		_, revoked := certificates.Ref(tx, kv.StringKey(saved.Serial)).RevokedAt(tx)
		r.Count(certificateKind, !revoked && identity.SameSeed(tx, r.Backup))
	}
}
