package settle

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	"acquired/fsm/tree"
)

// An allowance is the money that a project keeps reserved on a resource to pay for its Slurm jobs. This file loads an
// allowance together with the bills that its funds have yet to pay.

// LoadAllowance returns a project's allowance for a resource, with its funds, price and debts. The
// allowance need not exist yet. scheduled only saves time, and may be nil.
func LoadAllowance(r kv.Reader, projectNode, resource *tree.Node, planName, measure string, now int64, scheduled bill.OldestScheduled) *funds.AllowanceState {
	state := &funds.AllowanceState{Now: now}
	key := funds.AllowanceKey{Project: projectNode.NodeID, Resource: resource.NodeID}
	state.Allowance, state.Stored = funds.Allowances.Get(r, key)
	if !state.Stored {
		state.Allowance = funds.Allowance{Key: key, Paths: schema.Paths{ProjectPath: projectNode.Path, ResourcePath: resource.Path}}
	}
	if validFunds, ok := funds.FundsOf(r, projectNode.Path, resource.Path, planName, now); ok && validFunds.Project == projectNode.Path {
		state.Funds, state.Pays = validFunds, true
		if state.Reservation.Held().IsZero() {
			state.Asset, state.Scale = validFunds.Asset, validFunds.Scale
		}
	}
	versions := priceplan.VersionsOf(r, resource.NodeID, planName)
	state.Price = funds.HighestPrice(r, versions, measure, state.Asset, now, funds.ClassesBelow(r, projectNode.Path, now))
	addUpBills(r, state, scheduled)
	return state
}

// addUpBills finds the debts that the allowance's funds will pay, and what they paid in this month.
func addUpBills(r kv.Reader, state *funds.AllowanceState, scheduled bill.OldestScheduled) {
	format := system.CurrentFormat(r)
	if format < 4 {
		bill.AddUpBillsFormat3(r, state)
		return
	}
	month, _ := calendar.Month(state.Now)
	for n := range tree.Subtree(r, state.ProjectPath, "") {
		first := schema.FirstBillKey(n.NodeID, scheduled.FirstToRead(n.NodeID, month))
		for b := range bill.Table.Between(r, first, schema.FirstBillKey(n.NodeID+1, 0)) {
			ofResource := b.Key.Resource == state.Key.Resource
			// A bill with no scheduled settlement has no debt. It matters only for this month's payments for the
			// resource.
			if b.Next == 0 && !(ofResource && b.Key.Month == month) {
				continue
			}
			row := b // only the bills that are read move to the heap
			due, paid := readBill(r, format, &row, priceplan.VersionsOf(r, b.Key.Resource, b.Key.Plan), state.Now).AllowanceShare(state)
			state.Due = schema.ClampToAmount(schema.Add(state.Due.Big(), due))
			if ofResource && due.Sign() > 0 {
				state.Unpaid = append(state.Unpaid, b.Key)
			}
			if ofResource && b.Key.Month == month {
				state.Paid = schema.ClampToAmount(schema.Add(state.Paid.Big(), paid))
			}
		}
	}
}
