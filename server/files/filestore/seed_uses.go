package filestore

import (
	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/server/auth/secrets"
)

// These secrets depend on the cluster's seed, the secret from which its keys are derived. Replacing the seed
// revokes them, so each definition tells the operator how to recover.
var (
	// SecretKeys are the keys with which nodes reach S3 stores.
	SecretKeys = secrets.DefineSeedUse("S3 store keys", "enter each again: acquired drive store put", func(v *command.ReadView) uint64 {
		return secrets.CountFunc(bucket.Stores(v), func(s bucket.Store) bool { return !s.Folder })
	})
	fileURLs = secrets.DefineSeedUse("file transfers in progress", "users start them again", nil)
)
