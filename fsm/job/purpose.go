package job

import (
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/system"
	"acquired/fsm/tree"
)

// purpose is what the jobs of a tab have in common since format 3, so that each ledger entry belongs
// to one project and one resource. Before that it is zero.
type purpose struct {
	project, resource, person path.Path
	plan                      string
}

func purposeOf(r kv.Reader, o *order, j *record) purpose {
	if system.CurrentFormat(r) < 3 {
		return purpose{}
	}
	return purpose{o.project, j.price.resource, o.who.currentPath(r), j.price.plan.Name}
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

// recordPayment puts what an account paid on the statement of the jobs' project.
func (t *tab) recordPayment(tx *command.Tx, account path.Path, amount money.Amount) {
	if tx.Format < 3 || amount.IsZero() {
		return
	}
	for j := range jobsByTab.Scan(tx, t.id, nil, false) {
		if o := mustOrder(tx, j.id); o.hasProject(tx) {
			p := ledger.Purpose{Kind: "jobs", Project: tree.RefTo(tx, o.project), Person: o.who.ref(), Resource: j.price.resource, Plan: j.price.plan.Name}
			ledger.Expense{Purpose: p, Account: account, Asset: t.asset, Amount: amount}.Record(tx)
			return
		}
	}
}
