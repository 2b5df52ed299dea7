package sourceapi

import (
	"acquired/fsm/notify"
	"acquired/server/internal/idp"
)

// unverifiedEmailFormat is the first format that can mark an address as unverified.
const unverifiedEmailFormat = 5

// useUnverifiedEmail fills in what an address without email_verified is good for. It receives mail, but
// never leads to an existing principal.
func (p *planner) useUnverifiedEmail(user idp.User) idp.User {
	if user.UnverifiedEmail == "" {
		return user
	}
	principal := p.source.Principal(p.tx, user.ID)
	if principal == "" && user.UnverifiedName != "" && p.source.NamesByUnverifiedAddress(p.tx.Format) {
		user.Name = user.UnverifiedName
		user.UntrustedName = true
	}
	// Format 4 takes every stored address for verified, so there a user only keeps the one that she has.
	if p.tx.Format == 4 {
		if principal == "" {
			return user
		}
		_, stored := notify.ContactOf(p.tx, principal, p.tx.Time)
		if stored != user.UnverifiedEmail {
			return user
		}
	}
	user.Email = user.UnverifiedEmail
	return user
}
