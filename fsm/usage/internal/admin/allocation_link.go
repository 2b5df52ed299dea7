package admin

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// This file sets and corrects which allocation another one renews.

// renewsNone marks a separate award.
const renewsNone = "none"

func checkRenews(name string) error {
	if name == "" || name == renewsNone {
		return nil
	}
	if _, err := funds.ParseAllocationID(name); err != nil {
		return fault.Invalid.New("renews %s: it must be the id of an allocation, or %q", fault.Quote(name), renewsNone).With("field", "renews")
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

// link sets the predecessor that a request names. That requires control of the predecessor too.
func link(tx *command.Tx, a *funds.Allocation, renews string) error {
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

// relink corrects the predecessor of an allocation, which gives back what it has left of the remainders
// that it received.
func relink(tx *command.Tx, a *funds.Allocation, renews string) error {
	former := a.Predecessor
	if err := link(tx, a, renews); err != nil {
		return err
	}
	declinesRemainders := tx.Format >= funds.UnlinkedCarryFormat && renews == renewsNone
	if former == a.Predecessor && !declinesRemainders {
		return nil
	}
	var refilled []funds.Allocation
	for _, earlier := range slices.Collect(funds.AllocationsOfProject(tx, a.Project.Born)) {
		if earlier.Successor != a.ID || earlier.ID == a.Predecessor {
			continue
		}
		if err := undoCarryOver(tx, &earlier, a); err != nil {
			return err
		}
		refilled = append(refilled, earlier)
	}
	a.Store(tx)
	for _, earlier := range refilled {
		funds.UpdateAllocationOf(tx, earlier.Account)
	}
	remindOfEnd(tx, former)
	*a, _ = funds.FindAllocation(tx, a.ID)
	return claimRemainders(tx, a)
}

// undoCarryOver returns what is left of an earlier allocation's remainder to it. The caller stores the successor.
func undoCarryOver(tx *command.Tx, earlier, successor *funds.Allocation) error {
	successor.Reclaim(tx, schema.MinAmount(earlier.CarriedOut, successor.CarriedIn))
	if _, complete := giveBack(tx, "Correction of", successor, earlier); !complete {
		return fault.Conflict.New("allocation %s cannot give back the remainder of allocation %s: check that neither account is frozen or closed",
			successor.Name(), earlier.Name())
	}
	earlier.Store(tx)
	return nil
}

// claimRemainders gives a new renewal what is left of the remainders that other allocations received in its place.
func claimRemainders(tx *command.Tx, renewal *funds.Allocation) error {
	for _, id := range renewal.RemaindersToClaim(tx) {
		renewal.Store(tx)
		earlier, _ := funds.FindAllocation(tx, id)
		holder, _ := funds.FindAllocation(tx, earlier.Successor)
		if err := undoCarryOver(tx, &earlier, &holder); err != nil {
			return err
		}
		holder.Update(tx)
		funds.UpdateAllocationOf(tx, earlier.Account)
		*renewal, _ = funds.FindAllocation(tx, renewal.ID)
	}
	return nil
}

// remindOfEnd lets an allocation that has lost its renewal announce its end after all.
func remindOfEnd(tx *command.Tx, id uint64) {
	a, ok := funds.FindAllocation(tx, id)
	if ok && tx.Time < a.End {
		a.WarnedEnd = 0
		a.Update(tx)
	}
}
