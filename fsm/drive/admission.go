package drive

import (
	"math/big"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/internal/admission"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage"
	"acquired/proto/fault"
)

// checkBuyer refuses to prepay from the project's funds for a caller who only administers this drive, or on a
// tier that no longer has the drive's security levels.
func (d *drive) checkBuyer(tx *command.Tx) error {
	buyer := project.CallerIn(tx, &tx.Caller, d.project, tx.Time)
	manages := acl.MayOne(tx, &tx.Caller, tx.Time, command.Write, command.Admin)
	if !buyer.Enters() && !manages(d.project) && !manages(directoryOf(d.project)) {
		return admission.Membership.Refuse(tx, d.project,
			fault.Denied.New("%s is not a member of %s, and cannot prepay from its funds", tx.Caller.Principal, d.project))
	}
	return d.checkTier(tx, tx.Time, d.tier)
}

// admitTerm checks the price of a new term against the caller's cap and the funds, and counts it for the cap.
func (d *drive) admitTerm(tx *command.Tx, funds *usage.Funds) error {
	t := &d.billing.term
	purchase := d.termPurchase(tx, t.until)
	purchase.Purpose.Person = tree.RefTo(tx, tx.Caller.Principal)
	parts := money.FromBig(new(big.Int).Mul(t.held.Big(), big.NewInt(1e9)))
	if err := purchase.Admit(tx, funds, parts); err != nil {
		return err
	}
	purchase.CountTerm(tx, t.from, t.asset, t.held)
	return nil
}

// checkNotArchived refuses to add data to a drive of an archived project. A job that was admitted earlier can
// still store its results. The refusal names no project, because the caller may only have a link.
func (p *place) checkNotArchived(r kv.Reader) error {
	isJobResult := p.via != nil && p.via.ofRun
	if isJobResult || !project.IsArchived(r, p.drive.project) {
		return nil
	}
	return fault.Denied.New("the drive is read-only, because its project is archived").
		With("read_only", "archived").With("reason", string(admission.Archived))
}
