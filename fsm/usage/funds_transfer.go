package usage

import (
	"acquired/fsm/command"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// transferUpTo moves as much of an amount as the accounts allow, and returns how much that was.
func transferUpTo(tx *command.Tx, step, description string, from, to project.Paying, amount money.Amount) money.Amount {
	if !isOpen(tx, from) || !isOpen(tx, to) {
		return money.Amount{}
	}
	moved, err := ledger.PayFor(tx, step, description, []path.Path{from.Path}, to.Path, amount)
	if err != nil { // such as a ceiling of the account that is paid
		return money.Amount{}
	}
	return moved
}

// refundTarget returns the account that takes a refund: the one that paid or, if that is closed, its
// allocation's source or an account of the present payer of the project.
func refundTarget(tx *command.Tx, paid project.Paying, of path.Path, asset string) (to project.Paying, ok bool) {
	if isOpen(tx, paid) {
		return paid, true
	}
	if a, ok := allocationOfAccount(tx, paid.ID); ok {
		return a.source, isOpen(tx, a.source)
	}
	for ; of != "" && tree.IsProject(of); of = of.Parent() {
		payer, _ := project.OwnPayer(tx, of, tx.Time)
		for _, account := range payer.Accounts {
			if payer.Asset == asset && isOpen(tx, account) {
				return account, true
			}
		}
	}
	return to, false
}
