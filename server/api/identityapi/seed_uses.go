package identityapi

import (
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/server/auth/secrets"
)

// These secrets derive from the cluster's seed (its master secret), so replacing the seed invalidates them.
var (
	passwords = secrets.DefineSeedUse("passwords", "an admin sets each again: acquired identity password set", func(v *command.ReadView) uint64 {
		return secrets.CountFunc(identity.AllPasswords(v), func(p identity.Password) bool { return p.HasHash() })
	})
	secondFactors = secrets.DefineSeedUse("two-factor and recovery codes", "users set them up again", func(v *command.ReadView) uint64 {
		return secrets.CountFunc(identity.AllPasswords(v), func(p identity.Password) bool { return p.Codes != "" })
	})
	rememberedDevices = secrets.DefineSeedUse("remembered devices", "users enter a two-factor code again", func(v *command.ReadView) (n uint64) {
		for _, p := range identity.AllPasswords(v) {
			n += uint64(len(identity.DevicesOf(v, p)))
		}
		return n
	})
)
