package usage

import (
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/usage/internal/plan"
)

// PlanID names a version of a plan.
type PlanID = plan.PlanID

// Measure is how much there was of something, as a whole number.
type Measure = plan.Measure

// Rounding is the direction in which a cost is rounded.
type Rounding = plan.Rounding

// Down rounds towards negative infinity.
const Down = plan.Down

// Up rounds towards positive infinity.
const Up = plan.Up

// Plan is a version of a plan as other domains see it: they can price usage, but not read its metrics.
type Plan = plan.Plan

// FindPlan returns the version of a plan that applies to usage which ends at a time.
func FindPlan(r kv.Reader, resource path.Path, name string, at int64) (*Plan, error) {
	return plan.FindPlan(r, resource, name, at)
}
