package funds

import (
	"cmp"
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// This file records the payments of purchases. A hold is money that is reserved in one ledger account, and a capture
// records what a purchase paid from its holds in one month. A part is 10^-9 of a minor unit, such as a cent.

// Purchase is something that another domain pays for from holds instead of through a bill: jobs, or a prepaid term of
// storage.
type Purchase struct {
	// Name is the name of the purchase's Reservation or, if the caller named an account to pay, of the hold on that
	// account.
	Name    string
	Purpose ledger.Purpose
	// Resource is the unique id (NodeID) of Purpose.Resource.
	Resource uint64
	// UsedAt is a time in the month that the next payment is for, if that is not the current one. It is not stored.
	UsedAt int64
	// RoundedUpFrom is the exact total cost in parts, if the payment was rounded up. Only the captures store it.
	RoundedUpFrom money.Amount
}

// Fields implements [kv.Layout], without Name.
func (p *Purchase) Fields(f kv.Fields) kv.Fields {
	purpose := &p.Purpose
	return f.Text(&purpose.Kind).With(purpose.Project.Fields, purpose.Person.Fields).Path(&purpose.Resource).Text(&purpose.Plan).Uint(&p.Resource)
}

// RecordPayment records a payment from the hold with the purchase's name, for a purchase without a Reservation. budget
// is normally empty. If format 3 counted the hold against a project's budget, budget is that project, and at is a time
// in the budget's month.
func (p *Purchase) RecordPayment(tx *command.Tx, amount money.Amount, budget path.Path, at int64) {
	p.record(tx, p.Name, BudgetAt(budget, at, "").BudgetKey, amount)
}

func (p *Purchase) record(tx *command.Tx, hold string, budget BudgetKey, amount money.Amount) {
	if !amount.IsZero() {
		h, _ := ledger.FindDomainHold(tx, hold)
		p.captureOf(tx, &h).record(tx, cmp.Or(p.UsedAt, tx.Time), paymentFrom(tx, &h, budget, amount))
	}
}

// captureOf returns the description of a capture, without its month.
func (p *Purchase) captureOf(r kv.Reader, h *ledger.DomainHold) Capture {
	return Capture{
		Key: CaptureKey{name: p.Name}, Purpose: p.Purpose, Resource: p.Resource, RoundedUpFrom: p.RoundedUpFrom,
		Payee: project.Paying{ID: h.CreditID, Path: h.Credit}, Asset: h.Asset, Scale: ledger.ScaleOf(r, h.Asset),
	}
}

func paymentFrom(r kv.Reader, h *ledger.DomainHold, budget BudgetKey, amount money.Amount) CapturedPayment {
	payment := CapturedPayment{Account: project.Paying{ID: h.DebitID, Path: h.Debit}, Amount: amount}
	if budget.Payer != "" {
		payment.Of = tree.RefTo(r, budget.Payer)
		payment.Month = budget.Month
	}
	return payment
}

// CapturesOf returns the captures of the purchase with a name, oldest first.
func CapturesOf(r kv.Reader, name string) []Capture {
	return slices.Collect(Captures.Between(r, CaptureKey{name, 0}, CaptureKey{name, schema.MaxTime}))
}

// RoundAsPaid converts some of a purchase's cost from parts to minor units. It rounds down, except for
// the whole cost of a purchase that was rounded up.
func RoundAsPaid(captures []Capture, parts money.Amount) money.Amount {
	direction := priceplan.Down
	if len(captures) > 0 && captures[0].RoundedUpFrom == parts {
		direction = priceplan.Up
	}
	return money.FromBig(PartsToMinorUnits(parts.Big(), direction))
}

// Adopt creates the captures for the payments that a purchase made before format 4, from the ledger. It does nothing if
// the purchase already has captures. budget is the project whose funds paid, or zero.
func (p *Purchase) Adopt(tx *command.Tx, budget tree.Ref) {
	if len(CapturesOf(tx, p.Name)) > 0 {
		return
	}
	for _, h := range HoldsOf(tx, p.Name) {
		_, allocated := AllocationOfAccount(tx, h.DebitID)
		for _, paid := range ledger.CapturesOf(tx, h.Name) {
			payment := paymentFrom(tx, &h, BudgetKey{}, paid.Amount)
			if !allocated && budget.NodeID != 0 {
				payment.Of = budget
				payment.Month, _ = calendar.Month(h.Placed)
			}
			p.captureOf(tx, &h).add(tx, paid.Time, payment) // it is already on its statement
		}
	}
}
