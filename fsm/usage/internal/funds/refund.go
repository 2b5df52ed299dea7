package funds

import (
	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/project"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// Refund moves a whole amount from a revenue account back to the account that paid it, or changes
// nothing. A closed allocation's refund goes to its source, and that of a frozen or closed account to
// the substitute that the cause names. cause may be nil. The caller makes the posting, and must read
// the account's allocation again.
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

// checkSubstitute refuses an account that cannot take another's refund. Choosing where the revenue
// account's money goes requires the same permission as a transfer.
func checkSubstitute(tx *command.Tx, revenue, to project.Paying) error {
	if acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.Spend, Path: revenue.Path}}) != nil {
		return refuseRefund(tx, fault.Denied, revenue, "is the revenue account, and --refund-to requires Spend on it")
	}
	_, asset, _, _ := ledger.AccountAt(tx, revenue.Path)
	_, held, _, _ := ledger.AccountAt(tx, to.Path)
	_, isAllocation := AllocationOfAccount(tx, to.ID)
	state := blockedState(tx, to)
	const remedy = ": name another account with --refund-to"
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

func refuseBlocked(tx *command.Tx, account project.Paying, state string) error {
	remedy := "name another account with --refund-to"
	if state == stateFrozen {
		remedy = "unfreeze it, or " + remedy
	}
	return refuseRefund(tx, fault.Conflict, account, "is "+state+": "+remedy)
}

// refuseTransfer replaces the ledger's refusal, which has balances that the caller may not Read.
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

// countRefundTo accounts for a refund that bypassed the allocation's account, so that it no longer counts
// as used. Late usage can reclaim what is Returned from the source, so any other refund lowers the grant.
func (a *Allocation) countRefundTo(to project.Paying, amount money.Amount, now int64) {
	if to == a.Source && now >= a.End {
		a.Returned = schema.AddAmounts(a.Returned, amount)
		return
	}
	ofGrant := schema.MinAmount(amount, a.Granted)
	a.Granted = schema.SubOrZero(a.Granted, ofGrant)
	a.CarriedIn = schema.SubOrZero(a.CarriedIn, schema.SubOrZero(amount, ofGrant))
}
