package sourceapi

import (
	"acquired/server/auth/idp"
)

// useUnverifiedEmail handles an e-mail address that an OpenID provider sent without the email_verified claim. The
// address is used to send mail and may name a new principal, but it never links the login to an existing principal.
func (p *planner) useUnverifiedEmail(user idp.User) idp.User {
	if user.UnverifiedEmail == "" {
		return user
	}
	principal := p.source.Principal(p.tx, user.ID)
	// If the account has no principal yet, the source may allow naming the new principal after the address.
	if principal == "" && user.UnverifiedName != "" && p.source.NamesByUnverifiedAddress() {
		user.Name = user.UnverifiedName
		user.UntrustedName = true
	}
	user.Email = user.UnverifiedEmail
	return user
}
