package projectapi

import (
	"acquired/fsm/project"
	"acquired/server/auth/secrets"
)

// The CAs of projects derive from the cluster's seed (its master secret), so replacing the seed invalidates them.
var certificates = secrets.DefineSeedUse("project certificates", "users request new ones, and services need the new CAs", project.CountCertificates)
