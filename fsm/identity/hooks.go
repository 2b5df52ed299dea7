package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
)

// Hooks delete the roles and credentials of a removed node, and move those of a renamed one.
var Hooks = command.Hooks{Create: takeNames, CheckRemove: checkVacate, Remove: DropAll, Rename: onRename, Upgraded: onUpgraded}

func onRename(tx *command.Tx, from, to path.Path) error {
	if err := checkRename(tx, from, to); err != nil {
		return err
	}
	Rename(tx, from, to)
	moveNames(tx, from, to)
	// From format 3 on, a renamed principal keeps its revocations, and its tokens for the old path become invalid.
	if tx.Format >= 3 && IsPrincipalPath(from) {
		moveRevocation(tx, from, to)
		endLogins(tx, from)
		noteVacated(tx, from)
	}
	return nil
}

// moveRevocation copies a renamed principal's revocation record to its new path. Otherwise the rename could revive
// revoked credentials, or invalidate good ones by changing the epoch (the count of revocations, which tokens carry as
// part of their CredentialEpoch). The old path keeps its record, because certificates name a path.
func moveRevocation(tx *command.Tx, from, to path.Path) {
	record, target := recordOf(tx, from), recordOf(tx, to)
	if record.epoch == target.epoch && record.revokedAt <= target.revokedAt {
		return
	}
	record.path, record.revokedAt = to, max(record.revokedAt, target.revokedAt)
	// vacatedAt is when a principal last left the path, so it stays with the path and does not follow the
	// principal.
	record.vacatedAt = target.vacatedAt
	revocationRecords.Put(tx.Tx, record)
}
