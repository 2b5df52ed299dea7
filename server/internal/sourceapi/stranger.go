package sourceapi

import (
	"context"
	"slices"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/path"
	"acquired/fsm/source"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/internal/idp"
	"acquired/server/internal/invitation"
)

// guestFormat is the first format in which a login can carry an invitation.
const guestFormat = 5

// invitationOf returns the id that a code was made for. A wrong code gives the zero id, and an ordinary login.
func (a *API) invitationOf(code string) command.ID {
	v := a.server.View(command.Caller{})
	defer v.Close()
	text, err := invitation.Verify(v, a.keyring, code)
	if err != nil || system.CurrentFormat(v) < guestFormat {
		return command.ID{}
	}
	id, _ := command.ParseID(text)
	return id
}

// tryLogin runs a login without proposing it, so that the Raft log has nothing about people who are refused.
func (a *API) tryLogin(ctx context.Context, req *statev1.AcceptSourceLoginRequest) error {
	v, err := a.server.LatestView(ctx, command.Caller{Principal: command.System})
	if err != nil {
		return err
	}
	defer v.Close()
	return source.TryLogin(v.Trial(system.CurrentFormat(v)), req)
}

// withoutStranger removes the names of an account that has no principal from the reason for a refusal.
// Its owner still sees them, and can pass them on to an admin.
func (a *API) withoutStranger(reason string, s loaded, user idp.User) string {
	v := a.server.View(command.Caller{})
	defer v.Close()
	if user.ID != "" && s.Principal(v, user.ID) != "" {
		return reason
	}
	if _, isKnown := identity.SubjectOf(v, path.Path(s.config.Into+"/"+user.Name)); isKnown {
		return reason // an admin needs it to link the account to the user of that name
	}
	names := slices.Concat([]string{user.ID, user.Name, user.Email, user.DisplayName}, user.LinkValues)
	for _, one := range user.Identifiers {
		names = append(names, one.ID)
	}
	slices.SortFunc(names, func(a, b string) int { return len(b) - len(a) }) // one may contain another
	var pairs []string
	for _, name := range names {
		if name != "" {
			pairs = append(pairs, name, "(unknown)")
		}
	}
	return strings.NewReplacer(pairs...).Replace(reason)
}
