package source

import (
	"acquired/fsm/command"
	"acquired/fsm/path"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// guestFormat is the first format in which an invitation creates an account.
const guestFormat = 5

// guestPolicy says whether invitations create accounts at a provider. It is stored.
type guestPolicy uint8

const (
	// guestsUnset is for directories, and for providers of earlier formats: an upgrade admits nobody new.
	guestsUnset guestPolicy = iota
	guestsAdmitted
	guestsRefused
)

func guestPolicyOf(tx *command.Tx, c *pb.SourceConfig) guestPolicy {
	switch {
	case tx.Format < guestFormat || c.Kind == LDAP:
		return guestsUnset
	case c.NoGuests:
		return guestsRefused
	}
	return guestsAdmitted
}

// createGuest creates the principal of somebody who logs in with an invitation.
func (m *matcher) createGuest(p path.Path) error {
	of, inviter, err := project.AdmitGuest(m.tx, m.invitation)
	if err != nil {
		return err
	}
	return m.createAt(p, "create as a guest of "+string(of)+", invited by "+string(inviter))
}
