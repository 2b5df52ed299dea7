package funds

import (
	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/proto/fault"
)

// Refund moves the whole amount from a revenue account back to the account paid, or changes nothing. It returns the
// account that received the money. If paid is the closed account of an allocation (a grant to a project), the refund
// goes to the account that funded the allocation. If the recipient is frozen or closed, the refund goes to
// cause.RefundTo. cause may be nil. The caller must record the posting, and read the allocation again, because Refund
// may change it.
func Refund(tx *command.Tx, cause *posting.Cause, step, description string, revenue, paid project.Paying, amount money.Amount) (to project.Paying, err error) {
	if state := blockedState(tx, revenue); state != "" {
		return project.Paying{}, refuseRefund(tx, fault.Conflict, revenue, "is "+state+": as the revenue account, it must be open to pay refunds")
	}
	to = paid
	allocation, isAllocation := AllocationOfAccount(tx, paid.ID)
	if isAllocation && !IsOpen(tx, paid) && allocation.Source != revenue { // an account cannot pay itself
		to = allocation.Source
	}
	if state := blockedState(tx, to); state != "" {
		if cause == nil || cause.RefundTo.Path == "" {
			return project.Paying{}, refuseBlocked(tx, to, state)
		}
		to = cause.RefundTo
		if err := checkSubstitute(tx, revenue, to); err != nil {
			return project.Paying{}, err
		}
	}
	if err := ledger.PayInFull(tx, step, description, revenue.Path, to.Path, amount); err != nil {
		return project.Paying{}, refuseTransfer(tx, revenue, to, amount)
	}
	if isAllocation && to != paid {
		allocation.countRefundTo(to, amount, tx.Time)
		allocation.Store(tx)
	}
	return to, nil
}

// The states in which an account can neither pay nor receive.
const (
	stateFrozen = "frozen"
	stateClosed = "closed"
)

// blockedState returns stateFrozen, stateClosed, or "" for an open account.
func blockedState(tx *command.Tx, account project.Paying) string {
	switch {
	case !IsOpen(tx, account):
		return stateClosed
	case AmountsOf(tx, account, tx.Time).Frozen:
		return stateFrozen
	}
	return ""
}

// checkSubstitute returns an error if the account to cannot receive a refund in place of the account that paid. The
// caller needs Spend on the revenue account, as for a transfer, because they choose where its money goes.
func checkSubstitute(tx *command.Tx, revenue, to project.Paying) error {
	if acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.Spend, Path: revenue.Path}}) != nil {
		if tx.Format < noFlagsFormat {
			return refuseRefund(tx, fault.Denied, revenue, "is the revenue account, and --refund-to requires Spend on it")
		}
		return refuseRefund(tx, fault.Denied, revenue, "is the revenue account, and refunding to another account requires Spend on it")
	}
	_, asset, _, _ := ledger.AccountAt(tx, revenue.Path)
	_, held, _, _ := ledger.AccountAt(tx, to.Path)
	_, isAllocation := AllocationOfAccount(tx, to.ID)
	state := blockedState(tx, to)
	remedy := ": name another account to refund to"
	if tx.Format < noFlagsFormat {
		remedy = ": name another account with --refund-to"
	}
	switch {
	case state != "":
		return refuseRefund(tx, fault.Conflict, to, "is "+state+remedy)
	case held != asset:
		return refuseRefund(tx, fault.Invalid, to, "holds "+held+", and the refund is in "+asset+remedy)
	case isAllocation:
		return refuseRefund(tx, fault.Invalid, to, "belongs to an allocation"+remedy)
	case to == revenue:
		return refuseRefund(tx, fault.Invalid, to, "is the revenue account that pays it"+remedy)
	}
	return nil
}

// noFlagsFormat is the first format whose refusals of refunds name no flags of the command line.
const noFlagsFormat = 10

func refuseBlocked(tx *command.Tx, account project.Paying, state string) error {
	remedy := "name another account to refund to"
	if tx.Format < noFlagsFormat {
		remedy = "name another account with --refund-to"
	}
	if state == stateFrozen {
		remedy = "unfreeze it, or " + remedy
	}
	return refuseRefund(tx, fault.Conflict, account, "is "+state+": "+remedy)
}

// refuseTransfer returns the error for a refund that the ledger has refused. The ledger's own error is not passed on,
// because it shows balances that the caller may not Read.
func refuseTransfer(tx *command.Tx, revenue, to project.Paying, amount money.Amount) error {
	_, asset, scale, _ := ledger.AccountAt(tx, revenue.Path)
	problem := "cannot pay " + amount.Format(scale) + " " + asset + " to " + acl.NamesFor(tx, &tx.Caller, tx.Time).Of(to.Path)
	if AmountsOf(tx, revenue, tx.Time).Free.Cmp(amount) < 0 {
		return refuseRefund(tx, fault.Insufficient, revenue, problem+": transfer money to this revenue account first")
	}
	return refuseRefund(tx, fault.Insufficient, revenue, problem+": check its daily limit, and the ceiling of the account that is refunded")
}

func refuseRefund(tx *command.Tx, kind fault.Kind, account project.Paying, problem string) error {
	name := acl.NamesFor(tx, &tx.Caller, tx.Time).Of(account.Path)
	return kind.New("a refund cannot be paid, because %s %s", name, problem).With("path", name)
}

// countRefundTo updates the allocation for a refund that went to another account, so that the amount stops counting as
// used. The amount counts as Returned only if it went to the source after the allocation ended, because late usage can
// reclaim Returned money from the source. Any other refund lowers Granted, and then CarriedIn.
func (a *Allocation) countRefundTo(to project.Paying, amount money.Amount, now int64) {
	if to == a.Source && now >= a.End {
		a.Returned = schema.AddAmounts(a.Returned, amount)
		return
	}
	ofGrant := schema.MinAmount(amount, a.Granted)
	a.Granted = schema.SubOrZero(a.Granted, ofGrant)
	a.CarriedIn = schema.SubOrZero(a.CarriedIn, schema.SubOrZero(amount, ofGrant))
}
