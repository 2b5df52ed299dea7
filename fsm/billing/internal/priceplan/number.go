package priceplan

import (
	"cmp"
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Records and jobs refer to a version of a plan by its position, ID.Version, which can change until the version starts.
// Users refer to a version by its number instead. From format 4, a number never changes and is never reused, so
// repeating "withdraw version 2" cannot delete a different version.

// RetiredNumbers has the highest number that a plan had when one of its versions was last withdrawn or replaced.
var RetiredNumbers = kv.NewTable(&schema.Tables, "usage/plan_retired_number", (*ID).Fields,
	func(highest ID) ID { return ID{Resource: highest.Resource, Name: highest.Name} }, 0)

// VersionNumber returns the number that users see.
func (v *Version) VersionNumber() uint32 { return cmp.Or(v.Number, v.ID.Version) }

// IndexOf returns the index of the version with a number, or -1.
func (versions Versions) IndexOf(number uint32) int {
	return slices.IndexFunc(versions, func(version Version) bool { return version.VersionNumber() == number })
}

// HighestNumber returns the highest number that the plan has ever had.
func (versions Versions) HighestNumber(r kv.Reader, plan ID) uint32 {
	retired, _ := RetiredNumbers.Get(r, ID{Resource: plan.Resource, Name: plan.Name})
	highest := retired.Version
	for i := range versions {
		highest = max(highest, versions[i].VersionNumber())
	}
	return highest
}

// NextNumber returns the number for a new version, or 0 below format 4.
func (versions Versions) NextNumber(tx *command.Tx, plan ID) uint32 {
	if tx.Format < 4 {
		return 0
	}
	return versions.HighestNumber(tx, plan) + 1
}

// retireNumbers keeps the numbers of all versions from being used again. Call it before deleting one.
func (versions Versions) retireNumbers(tx *command.Tx) {
	if tx.Format < 4 {
		return
	}
	highest := versions[0].ID
	highest.Version = versions.HighestNumber(tx, highest)
	RetiredNumbers.Put(tx.Tx, highest)
}
