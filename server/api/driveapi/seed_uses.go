package driveapi

import (
	"acquired/fsm/drive"
	"acquired/server/auth/secrets"
)

// The secrets of links derive from the cluster's seed (its master secret), so replacing the seed invalidates them.
var links = secrets.DefineSeedUse("published links", "each has a new URL, which its owner must send out: acquired drive url", drive.CountLinks)
