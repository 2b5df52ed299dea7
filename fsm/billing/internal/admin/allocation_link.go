package admin

import (
	"slices"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/core/command"
	"acquired/proto/fault"
)

// This file sets and corrects the predecessor of an allocation (a grant of money for a period): the earlier allocation
// that it renews, and whose unused money, the remainder, it can receive.

// renewsNone is the value of a request's Renews that declares a separate award, which renews no allocation.
const renewsNone = "none"

func checkRenews(name string) error {
	if name == "" || name == renewsNone {
		return nil
	}
	if _, err := funds.ParseAllocationID(name); err != nil {
		return fault.Invalid.New("renews %s is not valid: it must be an allocation id or %q", fault.Quote(name), renewsNone).With("field", "renews")
	}
	return nil
}

// describeRenews returns the end of an audit line.
func describeRenews(name string) string {
	switch name {
	case "":
		return ""
	case renewsNone:
		return ", as a separate award"
	}
	return ", as the renewal of allocation " + name
}

// setPredecessor sets the predecessor that a request names, or infers one if renews is empty. Naming a predecessor
// requires the permission to change that allocation too.
func setPredecessor(tx *command.Tx, a *funds.Allocation, renews string) error {
	switch renews {
	case "":
		a.InferLinks(tx)
		return nil
	case renewsNone:
		return a.SetPredecessor(tx, nil)
	}
	earlier, err := findToChange(tx, renews, string(a.Project.Path))
	if err != nil {
		return err
	}
	return a.SetPredecessor(tx, earlier)
}

// correctPredecessor changes the predecessor of an existing allocation. The allocation gives back what it has left of
// the remainders that it received from other allocations than the new predecessor.
func correctPredecessor(tx *command.Tx, a *funds.Allocation, renews string) error {
	former := a.Predecessor
	if err := setPredecessor(tx, a, renews); err != nil {
		return err
	}
	declinesRemainders := tx.Format >= funds.UnlinkedCarryFormat && renews == renewsNone
	if former == a.Predecessor && !declinesRemainders {
		return nil
	}
	var refilled []funds.Allocation
	for _, earlier := range slices.Collect(funds.AllocationsOfProject(tx, a.Project.NodeID)) {
		if earlier.Successor != a.ID || earlier.ID == a.Predecessor {
			continue
		}
		if !undoCarryOver(tx, &earlier, a) {
			return fault.Conflict.New("allocation %s cannot return the funds that were carried over from allocation %s: check that neither account is frozen or closed",
				a.Name(), earlier.Name())
		}
		refilled = append(refilled, earlier)
	}
	a.Store(tx)
	for _, earlier := range refilled {
		funds.UpdateAllocationOf(tx, earlier.Account)
	}
	remindOfEnd(tx, former)
	*a, _ = funds.FindAllocation(tx, a.ID)
	claimRemainders(tx, a)
	return nil
}

// remindOfEnd re-enables the reminder that an allocation ends, which was suppressed while the allocation had a renewal.
func remindOfEnd(tx *command.Tx, id uint64) {
	a, ok := funds.FindAllocation(tx, id)
	if ok && tx.Time < a.End {
		a.WarnedEnd = 0
		a.Update(tx)
	}
}
