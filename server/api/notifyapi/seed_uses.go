package notifyapi

import (
	"acquired/fsm/core/command"
	"acquired/fsm/notify"
	"acquired/server/auth/secrets"
)

// These secrets derive from the cluster's seed (its master secret), so replacing the seed invalidates them.
var (
	mailPassword = secrets.DefineSeedUse("mail server password", "enter it again: acquired notify put-mail", func(v *command.ReadView) uint64 {
		return secrets.CountFunc(notify.AllDestinations(v), func(d notify.Destination) bool { return len(d.SealedPassword) > 0 })
	})
	webhookSecrets = secrets.DefineSeedUse("webhook secrets", "give each receiver its new one: acquired notify put-webhook", func(v *command.ReadView) uint64 {
		return secrets.CountFunc(notify.AllDestinations(v), func(d notify.Destination) bool { return d.Name != notify.Mail })
	})
)
