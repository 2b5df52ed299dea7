package job

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/usage"
)

// A job that is retried or passed on gets a new tab, and so do the retried tasks of an array. Refunds
// and receipts need to know which tab paid for what. From format 4, the costs on other tabs than the
// job's own have a row each. The rest of its cost is on its own tab.

// tabCost is what the runs of a job or an array cost on one tab, in parts of the asset.
type tabCost struct {
	job, tab command.ID
	price    price
	cost     money.Amount
}

func (c *tabCost) fields(f kv.Fields) kv.Fields {
	f = f.With(c.job.Fields, c.tab.Fields, c.price.fields).Text(&c.price.class).Amount(&c.cost)
	if f.End(c.price.corrections.IsZero()) {
		return f
	}
	return f.With(c.price.corrections.Fields)
}

type jobAndTab struct{ job, tab command.ID }

// AppendKey implements kv.Key.
func (k jobAndTab) AppendKey(b []byte) []byte { return k.tab.AppendKey(k.job.AppendKey(b)) }

var tabCosts = kv.NewTable(&Schema, "job/tab_cost", (*tabCost).fields, func(c tabCost) jobAndTab { return jobAndTab{c.job, c.tab} }, 0)

func costsOnOtherTabs(r kv.Reader, job command.ID) []tabCost {
	next := command.ID{Index: job.Index, Counter: job.Counter + 1}
	return slices.Collect(tabCosts.Between(r, jobAndTab{job: job}, jobAndTab{job: next}))
}

// ownCost returns the cost on the job's own tab, given those on the others.
func (j *record) ownCost(r kv.Reader, others []tabCost) tabCost {
	own := tabCost{j.id, j.tab, j.price, j.cost}
	if j.isArray() {
		own.cost = mustArray(r, j.id).cost
	}
	for _, c := range others {
		own.cost = less(own.cost, c.cost)
	}
	return own
}

// costs returns the job's costs by tab, latest first, as far as they are in the asset of the latest.
func (j *record) costs(r kv.Reader) []tabCost {
	all := costsOnOtherTabs(r, j.id)
	if j.tab != (command.ID{}) {
		all = append(all, j.ownCost(r, all))
	}
	if len(all) == 0 {
		return nil
	}
	slices.Reverse(all)
	asset := all[0].price.asset
	return slices.DeleteFunc(all, func(c tabCost) bool { return c.price.asset != asset })
}

// keepCost must be called before the job leaves its tab.
func (j *record) keepCost(tx *command.Tx) {
	if tx.Format < 4 || j.tab == (command.ID{}) || j.cost.IsZero() {
		return
	}
	if own := j.ownCost(tx, costsOnOtherTabs(tx, j.id)); !own.cost.IsZero() {
		t := mustTab(tx, j.tab)
		t.adoptPayments(tx) // the tab may be deleted now
		tabCosts.Put(tx.Tx, own)
	}
}

// addArrayCost notes the cost of a task's run, if that is not on the tab of its array.
func (j *record) addArrayCost(tx *command.Tx, cost money.Amount) {
	if tx.Format < 4 || cost.IsZero() || jobs.Ref(tx, j.array).tab == j.tab {
		return
	}
	before, _ := tabCosts.Get(tx, jobAndTab{j.array, j.tab})
	cost, _ = cost.Add(before.cost)
	tabCosts.Put(tx.Tx, tabCost{j.array, j.tab, j.price, cost})
}

// arrayCostOn returns the most that a task's array can have cost on a tab, or 0 for another job.
func (j *record) arrayCostOn(r kv.Reader, tab command.ID) money.Amount {
	if !j.isTask() {
		return noMoney
	}
	if c, ok := tabCosts.Get(r, jobAndTab{j.array, tab}); ok {
		return c.cost
	}
	array, _ := jobs.Get(r, j.array)
	return array.ownCost(r, costsOnOtherTabs(r, j.array)).cost
}

// forgetCosts deletes some rows of a job, and reports whether that was all.
func forgetCosts(tx *command.Tx, job command.ID) bool {
	if tx.Format < 4 {
		return true
	}
	all := costsOnOtherTabs(tx, job)
	for _, c := range all[:min(len(all), maxDue)] {
		tabCosts.Delete(tx.Tx, jobAndTab{c.job, c.tab})
	}
	return len(all) <= maxDue
}

// itemOn returns the job as one of the things that a tab pays for.
func (j *record) itemOn(tab command.ID) usage.Item {
	item := usage.Item{Purchase: tabName(tab), ID: j.id}
	if j.isTask() {
		item.Group = j.array
	}
	return item
}
