package sale

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// PlanInUse reports whether an open sale uses a plan of the resource with the node id nodeID. It implements the hook of
// the same name.
func PlanInUse(r kv.Reader, _ path.Path, nodeID uint64, plan string) bool {
	for s := range openSales.All(r) {
		if s.resource.NodeID == nodeID && s.plan == plan {
			return true
		}
	}
	return false
}
