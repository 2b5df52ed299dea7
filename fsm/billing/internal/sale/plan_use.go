package sale

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// PlanInUse reports whether an open sale uses a plan of the resource with the node id born. It implements the hook of
// the same name.
func PlanInUse(r kv.Reader, _ path.Path, born uint64, plan string) bool {
	for s := range openSales.All(r) {
		if s.resource.Born == born && s.plan == plan {
			return true
		}
	}
	return false
}
