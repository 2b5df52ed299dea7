package command

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// LoginPolicy is what identity sources require of a principal that is linked to them.
type LoginPolicy struct {
	// ManagedBy names a source that does not let the principal have a local password, or is empty.
	ManagedBy string
	// PasswordsKeptBy names a source that allows local passwords only because it did so at format 3, or is empty.
	// No admin has chosen that setting, so it does not imply that users may bypass the source in other ways.
	PasswordsKeptBy string
	// Directory is set if an LDAP directory checks the principal's password. RequireCodes is set if
	// such a login also requires a two-factor code.
	Directory, RequireCodes bool
	// KeyLifetime limits the keys and certificates that the principal creates for itself. It is in
	// nanoseconds, and 0 is no limit.
	KeyLifetime int64
	// Synced is set if a sync with a directory disables the principal when its user leaves.
	Synced bool
	// SSHKeys are the keys that the principal has from a directory.
	SSHKeys []string
	// Sources names the sources that the principal is linked to. SyncedBy is the directory among them, and
	// DisabledBySyncAt the log time at which it disabled the principal, or 0.
	Sources          []string
	SyncedBy         string
	DisabledBySyncAt int64
}

// FindLoginPolicy calls the hook LoginPolicy.
func FindLoginPolicy(r kv.Reader, hooks []Hooks, p path.Path) LoginPolicy {
	for _, h := range hooks {
		if h.LoginPolicy != nil {
			return h.LoginPolicy(r, p)
		}
	}
	return LoginPolicy{}
}
