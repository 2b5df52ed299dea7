package oauthapi

import (
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/server/auth/secrets"
)

// These secrets derive from the cluster's seed (its master secret), so replacing the seed invalidates them.
var (
	clientSecrets = secrets.DefineSeedUse("OpenID client secrets", "give each client a new one: acquired identity client put --new-secret", func(v *command.ReadView) uint64 {
		return secrets.CountFunc(identity.AllClients(v), func(c identity.Client) bool { return c.HasSecret() })
	})
	clientTokens   = secrets.DefineSeedUse("OpenID sessions", "users log in to their applications again", identity.CountGrants)
	idTokenSigners = secrets.DefineSeedUse("ID token keys", "clients fetch the new ones by themselves", func(v *command.ReadView) uint64 {
		return secrets.CountFunc(identity.AllKeys(v), func(k identity.SigningKey) bool {
			_, ok := identity.IDTokenKey(v, k.ID)
			return ok
		})
	})
)
