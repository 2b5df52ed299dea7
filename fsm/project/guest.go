package project

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// AdmitGuest records that an invitation has created an account, which it may do only once. It returns the project
// and the inviter. The invitation stays open for the guest to accept. The server must have verified the code.
func AdmitGuest(tx *command.Tx, id string) (projectPath, inviter path.Path, err error) {
	inv, err := validInvitation(tx, id, tx.Time)
	switch {
	case err != nil:
		return "", "", err
	case IsArchived(tx, inv.project):
		return "", "", ErrNoInvitation
	case inv.createdAccount:
		return "", "", fault.Denied.New("this invitation has already created an account: log in with that one, or ask the project's manager for a new invitation")
	}
	inv.createdAccount = true
	invitations.Put(tx.Tx, inv)
	return inv.project, inv.inviter.Current(tx), nil
}
