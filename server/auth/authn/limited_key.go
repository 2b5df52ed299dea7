package authn

import (
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
)

// CheckKeyLimits rejects a call that the limits of the caller's access key forbid. It is for calls with their own
// handler: the state machine checks commands and queries itself. name is the call's api.Call.Command.
func (a *Authenticator) CheckKeyLimits(caller *command.Caller, name string) error {
	v := a.store.View(command.Caller{})
	defer v.Close()
	key, known := identity.FindAccessKey(v, caller.Key)
	if !known {
		return errAccessKey()
	}
	return key.Limits().CheckCall(name, false)
}
