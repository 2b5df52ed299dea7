package daily

import (
	"iter"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// UsedPlan stores the paths of a project and of a resource whose plan it has used. The daily sums identify both only by
// id.
type UsedPlan struct {
	Key schema.ProjectPlanKey
	schema.Paths
}

func (p *UsedPlan) fields(f kv.Fields) kv.Fields {
	return p.Key.Fields(f).Path(&p.ProjectPath, &p.ResourcePath)
}

var usedPlans = kv.NewTable(&schema.Tables, "usage/daily_plan", (*UsedPlan).fields,
	func(p UsedPlan) schema.ProjectPlanKey { return p.Key }, 0).Filtered()

// UsedPlans returns the plans that the projects of a span have used in any month.
func UsedPlans(r kv.Reader, span schema.Span) iter.Seq[UsedPlan] {
	from, until := span.Bounds()
	return usedPlans.Between(r, from.ProjectPlanKey, until.ProjectPlanKey)
}

func storeUsedPlan(tx *command.Tx, s *bill.Series) {
	if usedPlans.Ref(tx, s.PlanKey()) == nil {
		usedPlans.Insert(tx.Tx, UsedPlan{s.PlanKey(), s.Paths})
	}
}
