package drive

import (
	"math/big"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/project"
	"acquired/fsm/project/admission"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// checkBuyer checks that the caller may prepay from the project's funds: administering only this drive is not
// enough. It also checks that the tier is still certified for the drive's security levels.
func (d *drive) checkBuyer(tx *command.Tx) error {
	buyer := project.CallerIn(tx, &tx.Caller, d.project, tx.Time)
	manages := acl.MayOne(tx, &tx.Caller, tx.Time, command.Write, command.Admin)
	if !buyer.Enters() && !manages(d.project) && !manages(directoryOf(d.project)) {
		return admission.Membership.Refuse(tx, d.project,
			fault.Denied.New("%s is not a member of %s, and cannot prepay from its funds", tx.Caller.Principal, d.project))
	}
	return d.checkTier(tx, tx.Time, d.tier)
}

// admitTerm checks the price of a new term against the funds and the caller's spending cap, and counts it towards
// that cap.
func (d *drive) admitTerm(tx *command.Tx, funds *billing.Funds) error {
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

// checkNotArchived rejects new data in a drive of an archived project. A job that was admitted earlier can still
// store its results. The error does not name the project, because the caller may only have a link.
func (p *resolvedPath) checkNotArchived(r kv.Reader) error {
	isJobResult := p.viaShare != nil && p.viaShare.ofRun
	if isJobResult || !project.IsArchived(r, p.drive.project) {
		return nil
	}
	return fault.Denied.New("the drive is read-only, because its project is archived").
		With("read_only", "archived").With("reason", string(admission.Archived))
}
