package settle

import (
	"acquired/fsm/command"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/format4"
	"acquired/fsm/usage/internal/plan"
)

// Summarize returns a bill as it is now.
func Summarize(v *command.Reading, b *bill.Bill) *bill.Summary {
	return format4.Evaluate(v, b, plan.VersionsOf(v, b.Key.Resource, b.Key.Plan), v.Time).Summary()
}
