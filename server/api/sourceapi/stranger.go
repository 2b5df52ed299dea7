package sourceapi

import (
	"context"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/source"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/auth/idp"
	"acquired/server/auth/invitation"
)

// This file handles browser logins by strangers: people who have an account at a provider but no principal in the
// cluster. A stranger may bring an invitation. The names of a stranger who is refused stay out of the logs.

// invitationOf returns the id of the invitation that a code belongs to. For an invalid code it returns the zero id,
// so the login proceeds without an invitation.
func (a *API) invitationOf(code string) command.ID {
	v := a.server.View(command.Caller{})
	defer v.Close()
	text, err := invitation.Verify(v, a.keyring, code)
	if err != nil {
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

// withoutStranger removes an account's names from the reason for a refusal, if the account has no principal. The
// account's owner still sees the full reason, and can pass it on to an admin.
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
	slices.SortFunc(names, func(a, b string) int { return len(b) - len(a) }) // longest first: one name may contain another
	var pairs []string
	for _, name := range names {
		if name != "" {
			pairs = append(pairs, name, "(unknown)")
		}
	}
	return strings.NewReplacer(pairs...).Replace(reason)
}
