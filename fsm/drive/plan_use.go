package drive

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// planInUse implements command.Hooks.PlanInUse. It reports whether a prepaid term uses the plan.
func planInUse(r kv.Reader, _ path.Path, nodeID uint64, plan string) bool {
	if plan != planName {
		return false
	}
	for d := range drives.All(r) {
		if d.billing.term.plan.Resource == nodeID {
			return true
		}
	}
	return false
}
