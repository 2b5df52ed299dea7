package project

import (
	"acquired/fsm/command"
	"acquired/fsm/path"
	"acquired/proto/fault"
)

// AdmitGuest uses up the one account that an invitation may create, and returns its project and its
// inviter. The invitation stays open for the guest to accept. The server must have verified the code.
func AdmitGuest(tx *command.Tx, id string) (of, inviter path.Path, err error) {
	open, err := validInvitation(tx, id, tx.Time)
	switch {
	case err != nil:
		return "", "", err
	case IsArchived(tx, open.project):
		return "", "", ErrNoInvitation
	case open.createdAccount:
		return "", "", fault.Denied.New("this invitation has already created an account: log in with that one, or ask the project's manager for a new invitation")
	}
	open.createdAccount = true
	invitations.Put(tx.Tx, open)
	return open.project, open.inviter.Current(tx), nil
}
