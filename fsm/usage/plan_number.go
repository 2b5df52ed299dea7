package usage

import (
	"cmp"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
)

// Records and jobs refer to a version of a plan by its position, PlanID.Version, which changes while
// the version has not started. Users name it by its number. From format 4 that never changes and is
// never reused, so a repeated "withdraw version 2" cannot delete another version.

// retiredNumbers has the highest number that a plan had when one of its versions was last withdrawn.
var retiredNumbers = kv.NewTable(&Schema, "usage/plan_retired_number", (*PlanID).Fields,
	func(highest PlanID) PlanID { return PlanID{Resource: highest.Resource, Name: highest.Name} }, 0)

// versionNumber returns the number that users see.
func (p *planVersion) versionNumber() uint32 { return cmp.Or(p.number, p.ID.Version) }

// position returns the index of the version with a number, or -1.
func (all versions) position(number uint32) int {
	return slices.IndexFunc(all, func(p planVersion) bool { return p.versionNumber() == number })
}

// highestNumber returns the highest number that the plan has ever had.
func (all versions) highestNumber(r kv.Reader, plan PlanID) uint32 {
	retired, _ := retiredNumbers.Get(r, PlanID{Resource: plan.Resource, Name: plan.Name})
	highest := retired.Version
	for i := range all {
		highest = max(highest, all[i].versionNumber())
	}
	return highest
}

// nextNumber returns the number for a new version, or 0 below format 4.
func (all versions) nextNumber(tx *command.Tx, plan PlanID) uint32 {
	if tx.Format < 4 {
		return 0
	}
	return all.highestNumber(tx, plan) + 1
}

// retireNumbers keeps the numbers of all versions from being used again. Call it before deleting one.
func (all versions) retireNumbers(tx *command.Tx) {
	if tx.Format < 4 {
		return
	}
	highest := all[0].ID
	highest.Version = all.highestNumber(tx, highest)
	retiredNumbers.Put(tx.Tx, highest)
}
