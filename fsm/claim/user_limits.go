package claim

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/userlimit"
	"acquired/fsm/tree"
)

// The per-user limits of the package.
var (
	resourcesPerUser = userlimit.Define(userlimit.Limit{
		Name: "resources", What: "resources", Default: MaxResources / 4,
		Remedy: "remove some resources",
	})
	quotasPerUser = userlimit.Define(userlimit.Limit{
		Name: "quotas", What: "quotas", Default: MaxLimits / 4,
		Remedy: "remove some quotas",
	})
)

// callerOf returns the caller, whose per-user limits new resources and quotas count towards.
func callerOf(tx *command.Tx) userlimit.User {
	return userlimit.User(tree.RefTo(tx, tx.Caller.Principal))
}
