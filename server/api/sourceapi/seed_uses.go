package sourceapi

import (
	"acquired/fsm/core/command"
	"acquired/fsm/source"
	"acquired/server/auth/secrets"
)

// These secrets derive from the cluster's seed (its master secret), so replacing the seed invalidates them.
var (
	sourceSecrets = secrets.DefineSeedUse("identity source secrets", "enter each again: acquired identity source put", func(v *command.ReadView) uint64 {
		return secrets.CountFunc(source.All(v), func(s source.Source) bool { return len(s.Secret) > 0 })
	})
	samlKeys = secrets.DefineSeedUse("SAML key", "put a SAML source again, and register the new metadata with your providers", func(v *command.ReadView) uint64 {
		if _, ok := source.CurrentSAMLKey(v); ok {
			return 1
		}
		return 0
	})
	pendingLogins = secrets.DefineSeedUse("single sign-on logins in progress", "users start them again", nil)
)
