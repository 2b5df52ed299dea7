package identityapi

import (
	"time"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
	"acquired/server/auth/token"
)

// latestExpiry returns the latest log time at which a token may expire. A token must not outlive the caller's roles
// that it lists, nor the caller's permission for the operations on p.
func (a *API) latestExpiry(v *command.ReadView, p path.Path, operationNames, roleNames []string) (int64, error) {
	operations := []command.Operation{command.View}
	for _, name := range operationNames {
		o, err := command.ParseOperation(name)
		if err != nil {
			return 0, err
		}
		operations = append(operations, o)
	}
	var roles []path.Path
	for _, name := range roleNames {
		roles = append(roles, path.Path(name))
	}
	now := a.server.Clock().Now()
	until := acl.AllowedUntil(v, &v.Caller, p, operations, v.Time, now.Add(token.MaxLifetime).UnixNano())
	until = acl.HeldUntil(v, &v.Caller, roles, v.Time, until)
	var needs []command.Need
	for _, o := range operations {
		needs = append(needs, command.Need{Operation: o, Path: p})
	}
	until = acl.MemberUntil(v, &v.Caller, roles, needs, until)

	// Tokens expire at whole seconds, so a limit within the current second leaves no lifetime. Issue would report an
	// expired login, which is the right error only if the login set the limit.
	if until != v.Caller.Expires && time.Unix(0, until).Unix() <= now.Unix() {
		return 0, fault.Conflict.New("cannot issue a token: your role or permission for %s expires in less than a second", p)
	}
	return until, nil
}
