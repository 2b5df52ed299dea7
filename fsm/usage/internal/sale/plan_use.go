package sale

import (
	"acquired/fsm/kv"
	"acquired/fsm/path"
)

// PlanInUse implements the hook of that name for open sales.
func PlanInUse(r kv.Reader, _ path.Path, born uint64, plan string) bool {
	for s := range openSales.All(r) {
		if s.resource.Born == born && s.plan == plan {
			return true
		}
	}
	return false
}
