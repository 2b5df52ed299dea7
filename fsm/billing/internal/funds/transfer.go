package funds

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
)

// TransferUpTo moves as much of an amount as the accounts allow, and returns how much that was.
func TransferUpTo(tx *command.Tx, step, description string, from, to project.Paying, amount money.Amount) money.Amount {
	if !IsOpen(tx, from) || !IsOpen(tx, to) {
		return money.Amount{}
	}
	moved, err := ledger.PayFor(tx, step, description, []path.Path{from.Path}, to.Path, amount)
	if err != nil { // such as a ceiling of the account that is paid
		return money.Amount{}
	}
	return moved
}

// IsOpen reports whether an account still exists, and has not been replaced by a new account with the same path.
func IsOpen(r kv.Reader, a project.Paying) bool {
	id, _, _, err := ledger.AccountAt(r, a.Path)
	return err == nil && id == a.ID
}

// AmountsOf returns the balances of an account.
func AmountsOf(r kv.Reader, account project.Paying, now int64) ledger.Amounts {
	return ledger.AmountsOf(r, account.Path, account.ID, now)
}
