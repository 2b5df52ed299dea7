package ledger

import (
	"iter"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Charge is a journal entry that pays or refunds a service. Either another domain, such as jobs, moved
// the money, or the entry belongs to a claim on a resource.
type Charge struct {
	Payment
	// Step is the id of the step that wrote the entry.
	Step string
	// Purpose says what a claim paid for. It is empty for other charges.
	Purpose Purpose
	// RefundOf is the time of the original payment if this charge refunds a claim, and otherwise 0.
	RefundOf int64
}

// ChargesBefore iterates over the journal entries before an id, newest first. An entry that is not a
// charge yields a nil Charge, so that the caller can limit how many entries it reads.
func ChargesBefore(r kv.Reader, before command.ID) iter.Seq2[command.ID, *Charge] {
	return func(yield func(command.ID, *Charge) bool) {
		for e := range entries.Before(r, before) {
			if !yield(e.id, e.charge(r)) {
				return
			}
		}
	}
}

// charge converts an entry to a Charge, or returns nil if the entry is not a charge.
func (e *entry) charge(r kv.Reader) *Charge {
	if !e.kind.posts() {
		return nil
	}
	if strings.Contains(e.name, "#") { // only the steps of other domains have a "#" in their id
		return &Charge{Payment: e.payment(r), Step: e.name}
	}
	paymentStep := e.name
	if e.kind == refunded { // before ownRefundFormat, a refund could lack the purpose of its payment
		paymentStep = e.of
	}
	stored, ok := stepPurposes.Get(r, kv.StringKey(paymentStep))
	if !ok {
		return nil
	}
	c := &Charge{Payment: e.payment(r), Step: e.name, Purpose: stored.Purpose}
	if e.kind == refunded {
		c.RefundOf = entriesOf(r, e.of)[0].time
	}
	return c
}

// recordForClaim records a claim's payment or refund as an expense, and notifies other domains through
// their PayClaim hooks. For a refund, paidAt is the time of the original payment.
func (e Expense) recordForClaim(tx *command.Tx, step string, account command.ID, paidAt int64) {
	e.Record(tx)
	payment := command.ClaimPayment{
		Step: step, Project: e.Project.Path, ProjectNodeID: e.Project.NodeID, Resource: e.Resource,
		Account: e.Account, AccountID: account, Asset: e.Asset, Amount: e.Amount.Big(), PaidAt: paidAt,
	}
	if e.Refund {
		payment.Amount.Neg(payment.Amount)
	}
	for _, hooks := range tx.Hooks {
		if hooks.PayClaim != nil {
			hooks.PayClaim(tx, payment)
		}
	}
}
