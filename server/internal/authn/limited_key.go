package authn

import (
	"acquired/fsm/command"
	"acquired/fsm/identity"
)

// CheckKeyLimits refuses a call with its own handler, if the caller's access key is limited and may not
// make it. The state machine checks commands and queries itself. name is the call's api.Call.Command.
func (a *Authenticator) CheckKeyLimits(caller *command.Caller, name string) error {
	v := a.store.View(command.Caller{})
	defer v.Close()
	key, known := identity.FindAccessKey(v, caller.Key)
	if !known {
		return errAccessKey()
	}
	return key.Limits().CheckCall(name, false)
}
