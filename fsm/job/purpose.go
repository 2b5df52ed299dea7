package job

import (
	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	"acquired/fsm/tree"
)

// Three types describe what a job's money is spent on:
//
//   - purpose is a grouping key: jobs can only share a reservation if their purposes are equal.
//   - ledger.Purpose has the same attributes in the form that project statements use.
//   - billing.Purchase wraps a ledger.Purpose for billing, which records payments against the purchase.

// purpose holds the attributes that all jobs of a reservation must share, so that each ledger entry
// belongs to one project and one resource. Before format 3, it is always the zero value.
type purpose struct {
	project, resource, person path.Path
	plan                      string
}

func purposeOf(r kv.Reader, o *order, j *record) purpose {
	if system.CurrentFormat(r) < 3 {
		return purpose{}
	}
	return purpose{o.project, j.price.resource, o.submitter.currentPath(r), j.price.plan.Name}
}

// describe returns the description of the ledger entries of jobs that are submitted now.
func (p purpose) describe(now int64) string {
	if p == (purpose{}) {
		return ""
	}
	text := "Jobs submitted on " + calendar.Format(now)[:len("2006-01-02")] + " by " + string(p.person)
	if p.project != "" {
		text += " for " + string(p.project)
	}
	return text + " on " + string(p.resource)
}

// purchaseOf describes a job's payment for billing: who buys which resource, and for which project.
// findPurchase fills in the Name later.
func purchaseOf(r kv.Reader, o *order, j *record) billing.Purchase {
	p := ledger.Purpose{Kind: "jobs", Person: o.submitter.ref(), Resource: j.price.resource, Plan: j.price.plan.Name}
	if o.hasProject(r) {
		p.Project = tree.RefTo(r, o.project)
	}
	// Both Resource fields mean the same resource: the Purpose has its path, and the Purchase its node id.
	return billing.Purchase{Purpose: p, Resource: j.price.plan.Resource}
}

func (rsv *reservation) hasPurchase() bool { return rsv.purchase.Purpose.Kind != "" }

// findPurchase returns the reservation's purchase, named after its hold. For an old reservation that
// stores no purchase, it reconstructs one.
func (rsv *reservation) findPurchase(r kv.Reader) *billing.Purchase {
	p := rsv.purchase
	if !rsv.hasPurchase() {
		p = rsv.purchaseFormat3(r)
	}
	p.Name = rsv.holdName()
	if rsv.roundsUp {
		p.RoundedUpFrom = rsv.accrued
	}
	return &p
}

// recordPayment records a payment by a reservation with a single paying account. The payment also appears
// on the statement of the jobs' project.
func (rsv *reservation) recordPayment(tx *command.Tx, amount money.Amount) {
	if tx.Format < 4 {
		rsv.recordExpenseFormat3(tx, rsv.payer, amount)
	} else if !amount.IsZero() {
		rsv.findPurchase(tx).RecordPayment(tx, amount, rsv.project, rsv.opened)
	}
}
