package funds

import (
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
)

// The payee is the revenue account that receives a plan's payments, and pays its refunds. A new version of the plan can
// name another. A ledger hold cannot change its payee, so the holds of an allowance, which never end, are placed again.

// PayeeOf returns a plan's payee in an asset: the account of the newest version that has started. If there is none, or
// it is closed, the account of the next scheduled version takes over.
func PayeeOf(r kv.Reader, versions priceplan.Versions, asset string, now int64) (payee project.Paying, ok bool) {
	if !priceplan.HasScheduleFormat(r) {
		return versions.PaidTo(asset)
	}
	for i := range versions {
		account, hasAccount := versions[i].PaidTo(asset)
		if !hasAccount || versions.IsSuperseded(i) {
			continue
		}
		if ok && versions[i].From > now && IsOpen(r, payee) {
			break
		}
		payee, ok = account, true
	}
	return payee, ok
}

// hasFormerPayee reports whether the hold would pay another account than payee.
func (hold *Hold) hasFormerPayee(r kv.Reader, payee path.Path) bool {
	if payee == "" || !priceplan.HasScheduleFormat(r) {
		return false
	}
	placed, ok := ledger.FindDomainHold(r, hold.Name)
	return ok && placed.Credit != payee
}

// Redirect makes the allowance's hold with a name pay payee, and returns its name from then on. If that is another
// name, the caller must store the allowance.
//
// The new hold has the account, amount and budget of the old one, so running jobs keep their money even if their funds
// have ended. If the ledger refuses it, as in a frozen account, the old hold stays.
func (a *Allowance) Redirect(tx *command.Tx, name string, payee path.Path) string {
	res := &a.Reservation
	i := slices.IndexFunc(res.holds, func(hold Hold) bool { return hold.Name == name })
	old := res.holds[i]
	if !old.hasFormerPayee(tx, payee) {
		return name
	}
	newName := HoldName(res.Name, res.placed)
	err := stepWithNotes(tx, func() error {
		if err := ledger.Release(tx, name, old.Amount); err != nil {
			return err
		}
		return ledger.ReserveFor(tx, newName, a.describeHold(), old.Account.Path, payee, old.Amount)
	})
	if err != nil {
		return name
	}
	res.holds = slices.Clone(res.holds) // the stored record shares them
	res.holds[i].Name = newName
	res.placed++
	return newName
}

// stepWithNotes is like tx.Step, but also rolls back do's audit notes, which count its journal entries.
func stepWithNotes(tx *command.Tx, do func() error) error {
	earlier := tx.TakeNote()
	err := tx.Step(do)
	added := tx.TakeNote()
	if earlier != nil {
		tx.Note(earlier)
	}
	if added != nil && err == nil {
		tx.Note(added)
	}
	return err
}
