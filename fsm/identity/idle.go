package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// DisabledAsIdle reports whether a principal is disabled only for lack of logins. Nobody has decided to shut such a user
// out, so the user's public links keep working. The read does not count against the command's work budget.
func DisabledAsIdle(r kv.Reader, p path.Path) bool {
	var d disabledPrincipal
	kv.MeterOf(r).Uncounted(func() { d, _ = disabled.Get(r, p) })
	return d.idle
}

// SetIdle records whether lack of logins is the only reason why a disabled principal is disabled. Disabling or enabling
// the principal again clears the mark.
func SetIdle(tx *command.Tx, p path.Path, idle bool) {
	if DisabledAsIdle(tx, p) == idle {
		return
	}
	d, _ := disabled.Get(tx, p)
	d.idle = idle
	disabled.Put(tx.Tx, d)
}
