package funds

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// RefundTarget returns the account that takes a refund up to format 4: the one that paid or, if that is closed, its
// allocation's source or an account of the present payer of the project.
func RefundTarget(tx *command.Tx, paid project.Paying, of path.Path, asset string) (to project.Paying, ok bool) {
	if IsOpen(tx, paid) {
		return paid, true
	}
	if a, ok := AllocationOfAccount(tx, paid.ID); ok {
		return a.Source, IsOpen(tx, a.Source)
	}
	for ; of != "" && tree.IsProject(of); of = of.Parent() {
		payer, _ := project.OwnPayer(tx, of, tx.Time)
		for _, account := range payer.Accounts {
			if payer.Asset == asset && IsOpen(tx, account) {
				return account, true
			}
		}
	}
	return to, false
}

func (c *Capture) payBackFormat4(tx *command.Tx, step string, p *CapturedPayment, part money.Amount) (project.Paying, error) {
	to, ok := RefundTarget(tx, p.Account, p.Of.Path, c.Asset)
	if !ok {
		return to, fault.Conflict.New("%s, which paid, is closed, and no payer can take the refund in its place",
			p.Account.Path).With("path", string(p.Account.Path))
	}
	if moved := TransferUpTo(tx, step, c.describeRefund(), c.Payee, to, part); moved != part {
		return to, fault.Insufficient.New("%s %s must move from %s to %s, but only %s can: check the balance, and that neither account is frozen or closed",
			part.Format(c.Scale), c.Asset, c.Payee.Path, to.Path, moved.Format(c.Scale)).With("path", string(c.Payee.Path))
	}
	return to, nil
}
