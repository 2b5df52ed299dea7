package funds

import (
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file creates and changes allocations. An allocation is a grant of money to a project for a period. Its money
// moves from a source account into an account of its own. When it ends, the unused remainder returns to the source, or
// is carried over to a successor.

// LatestEnd, in the year 2243, leaves room to add LateWindow.
const LatestEnd = 100_000 * calendar.Day

// CheckPeriod refuses an end that has passed or is not after the start.
func (a *Allocation) CheckPeriod(now int64) error {
	switch {
	case a.End <= now:
		return fault.Invalid.New("the end date %s is in the past: choose a future date, or cancel the allocation", calendar.Format(a.End))
	case a.End <= a.Start:
		return fault.Invalid.New("the end, %s, must be after the start, %s", calendar.Format(a.End), calendar.Format(a.Start))
	}
	return nil
}

// SetScope sets the project and the resources.
func (a *Allocation) SetScope(r kv.Reader, req *pb.GrantAllocationRequest) error {
	names := slices.Compact(slices.Sorted(slices.Values(req.Resources)))
	for i, name := range append([]string{req.Project}, names...) {
		p, _ := path.Parse(name)
		switch ref := tree.RefTo(r, p); {
		case ref.NodeID == 0:
			return command.NotFound(p)
		case i == 0:
			a.Project = ref
		default:
			a.Resources = append(a.Resources, ref)
		}
	}
	return a.checkAllocationLimit(r)
}

func (a *Allocation) checkAllocationLimit(r kv.Reader) error {
	existing := slices.Collect(allocationsByProject.Scan(r, schema.NodeID(a.Project.NodeID), nil, false))
	if len(existing) >= MaxAllocations {
		return fault.Exhausted.New("%s has reached the limit of %d allocations: increase or extend one of them", a.Project.Path, MaxAllocations)
	}
	return nil
}

// OpenAccount assigns the allocation's id, and opens its account. The account is below the source in the tree, so that
// the source's access rules keep applying to the money.
func (a *Allocation) OpenAccount(tx *command.Tx, source string) (err error) {
	a.Source.Path, _ = path.Parse(source)
	if a.Source.ID, a.Asset, a.Scale, err = ledger.AccountAt(tx, a.Source.Path); err != nil {
		return err
	}
	if other, ok := AllocationOfAccount(tx, a.Source.ID); ok {
		return fault.Conflict.New("cannot use %s as a source, because it holds the money of allocation %s: reduce that allocation, and grant from the account that funded it", source, other.Name())
	}
	a.ID = lastAllocation(tx)
	// Skip any id whose account path is already taken.
	for a.Account.Path == "" || tree.Find(tx, a.Account.Path) != nil {
		a.ID++
		if a.Account.Path, err = path.Parse(string(a.Source.Path) + "/allocation-" + a.Name()); err != nil {
			return err
		}
	}
	a.Account.ID, err = ledger.OpenFor(tx, a.Account.Path, a.Asset)
	return err
}

// transferAll moves exactly an amount, or refuses the command.
func (a *Allocation) transferAll(tx *command.Tx, action string, from, to project.Paying, amount money.Amount) error {
	if moved := a.Transfer(tx, action, from, to, amount); moved != amount {
		return fault.Insufficient.New("cannot transfer %s from %s to %s: only %s can be moved; check their balances, and that neither is frozen or closed",
			a.Format(amount), from.Path, to.Path, a.Format(moved)).With("path", string(from.Path))
	}
	return nil
}

func (a *Allocation) parseAmount(text string) (money.Amount, error) {
	amount, err := money.Parse(text, a.Scale)
	if err == nil && amount.IsZero() {
		err = fault.Invalid.New("the amount must be more than 0")
	}
	return amount, err
}

// Add moves an amount from the source into the allocation.
func (a *Allocation) Add(tx *command.Tx, text string) error {
	amount, err := a.parseAmount(text)
	if err != nil {
		return err
	}
	a.Granted = schema.AddAmounts(a.Granted, amount)
	return a.transferAll(tx, "Grant to", a.Source, a.Account, amount)
}

// Reduce returns an amount to the source. It refuses to take money that is used or reserved.
func (a *Allocation) Reduce(tx *command.Tx, text string) error {
	amount, err := a.parseAmount(text)
	if err != nil {
		return err
	}
	if free := AmountsOf(tx, a.Account, tx.Time).Free; amount.Cmp(free) > 0 {
		return fault.Insufficient.New("allocation %s cannot be reduced by %s: only %s is neither used nor reserved (by jobs, or by a Slurm allowance); you can cancel it and grant a new one",
			a.Name(), a.Format(amount), a.Format(free))
	}
	// Any part of the amount beyond Granted was carried over from an earlier allocation, and is counted as Returned.
	beyondGrant := schema.SubOrZero(amount, a.Granted)
	a.Granted = schema.SubOrZero(a.Granted, amount)
	a.Returned = schema.AddAmounts(a.Returned, beyondGrant)
	return a.transferAll(tx, "Reduction of", a.Account, a.Source, amount)
}

// NoteOwners shows the command's audit line to the readers of the project and the source.
func (a *Allocation) NoteOwners(tx *command.Tx) {
	tx.Note(&command.Note{What: "of " + string(a.Project.Path), Accounts: []path.Path{a.Project.Path, a.Source.Path}})
}

// LastEnd returns the end of the allocation or, if it renews, of its last period.
func (a *Allocation) LastEnd() int64 {
	if a.renews() {
		return a.Renewal.Until
	}
	return a.End
}

// SetEnd changes the end of the allocation or, if it renews automatically, the end of its last period. An allocation
// that had already ended gets back the money that it returned to its source, and as much of the money that it carried
// over as its successor still has.
func (a *Allocation) SetEnd(tx *command.Tx, end int64) error {
	if a.Renewal.Months != 0 && tx.Time < a.End {
		a.Renewal.Until = end
		end = a.Renewal.PeriodEnd()
	}
	hadEnded := tx.Time >= a.End
	a.End = end
	if err := a.CheckPeriod(tx.Time); err != nil || !hadEnded {
		return err
	}
	if next, ok := FindAllocation(tx, a.Successor); ok {
		free := AmountsOf(tx, next.Account, tx.Time).Free
		moved := a.Transfer(tx, "Extension of", next.Account, a.Account, schema.MinAmount(a.CarriedOut, next.CarriedIn, free))
		a.CarriedOut = schema.SubOrZero(a.CarriedOut, moved)
		next.CarriedIn = schema.SubOrZero(next.CarriedIn, moved)
		next.Update(tx)
	}
	returned := a.Returned
	a.Returned, a.Successor = money.Amount{}, 0
	return a.transferAll(tx, "Extension of", a.Source, a.Account, returned)
}

// Cancel ends the allocation now, and passes on its remainder.
func (a *Allocation) Cancel(tx *command.Tx) {
	a.Cancelled = true
	a.End = min(a.End, tx.Time)
	a.Update(tx)
}

// reclaimFromPredecessors takes back up to need of the money that the allocation's cancellation returned to its
// predecessors. It returns how much of need is still missing.
func (a *Allocation) reclaimFromPredecessors(tx *command.Tx, need money.Amount) money.Amount {
	a.GaveBack = slices.Clone(a.GaveBack)
	for i := range a.GaveBack {
		back := &a.GaveBack[i]
		wanted := schema.MinAmount(need, back.Amount)
		if wanted.IsZero() {
			continue
		}
		earlier, _ := FindAllocation(tx, back.To)
		earlier.Reclaim(tx, wanted)
		moved := a.Transfer(tx, "Late usage of", earlier.Account, a.Account, wanted)
		earlier.CarriedOut = schema.AddAmounts(earlier.CarriedOut, moved)
		a.CarriedIn = schema.AddAmounts(a.CarriedIn, moved)
		back.Amount = schema.SubOrZero(back.Amount, moved)
		need = schema.SubOrZero(need, moved)
		earlier.Update(tx)
	}
	return need
}
