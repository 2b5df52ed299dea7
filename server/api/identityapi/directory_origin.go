package identityapi

import (
	"context"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
)

// directoryOrigin returns the origin (the claim that says how a session began) for an LDAP login that was checked
// against v. The origin of a two-factor login names the second factor, so that removing the factor revokes the
// session.
func (a *API) directoryOrigin(ctx context.Context, v *command.ReadView, p path.Path, hasJustEnrolled bool) (string, error) {
	if hasJustEnrolled { // v predates the user's two-factor setup
		latest, err := a.server.LatestView(ctx, command.Caller{})
		if err != nil {
			return "", err
		}
		defer latest.Close()
		v = latest
	}
	record, ok := identity.PasswordOf(v, p)
	switch {
	case ok && record.Codes != "":
		return record.CodesOrigin(), nil
	case hasJustEnrolled: // the new second factor has already been removed
		return "", errPassword()
	}
	return identity.DirectoryOrigin, nil
}
