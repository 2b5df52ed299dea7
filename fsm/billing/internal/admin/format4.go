package admin

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file corrects bills as format 4 did, so that old logs replay to the same state.
// Do not change what it does.

func reassignFormat4(tx *command.Tx, keys []schema.BillKey, month int64) (*pb.ReassignResponse, error) {
	settle.Each(tx, keys) // so that the difference has only what the reassignment changes
	var before, after schema.Tally[fundedBy]
	dueBefore := make(map[schema.BillKey]schema.Amounts)
	batch := meter.NewBatch(tx)
	for _, key := range keys {
		b, _ := bill.Table.Get(tx, key)
		batch.WatchBill(&bill.Series{SeriesNames: bill.SeriesNames{Project: key.Project, Resource: key.Resource, Plan: key.Plan}, Paths: b.Paths}, month)
		st := format4.Evaluate(tx, &b, batch.Versions(key.Resource, key.Plan), tx.Time)
		addFunding(st.Breakdown.Payments(), st.Debts(), &before)
		for i := range st.Parts {
			dueBefore[key] = append(dueBefore[key], st.Dues(i).Sum())
		}
		list, ok := st.Records(schema.MaxRecordsRead)
		if !ok {
			return nil, fault.Conflict.New("the usage of %s cannot be reassigned: its records are no longer kept, or the project has more than %d",
				schema.MonthName(month), schema.MaxRecordsRead)
		}
		st.ReleasePartialPayments(list)
		covering := st.CoveringFunds()
		st.Reassign(list, func(*format4.FundedPart) bool { return true })
		st.MoveWaivers()
		st.ReleaseOutgrownPayments(covering)
		st.Store(tx)
	}
	batch.BookCorrections()
	for _, key := range keys {
		b, _ := bill.Table.Get(tx, key)
		st := format4.Evaluate(tx, &b, batch.Versions(key.Resource, key.Plan), tx.Time)
		st.DueBefore = dueBefore[key]
		st.Reconcile(tx)
		st.Finish(tx)
	}
	for _, key := range keys {
		b, _ := bill.Table.Get(tx, key)
		st := format4.Evaluate(tx, &b, batch.Versions(key.Resource, key.Plan), tx.Time)
		addFunding(st.Breakdown.Payments(), st.Debts(), &after)
	}
	return &pb.ReassignResponse{Index: tx.Index, Changes: fundingChanges(tx, &before, &after)}, nil
}

func (from *debtPayer) payFormat4(tx *command.Tx, b *bill.Bill) (before, after *big.Int) {
	st := format4.Evaluate(tx, b, priceplan.VersionsOf(tx, b.Key.Resource, b.Key.Plan), tx.Time)
	before = st.DueIn(from.asset)
	for _, i := range st.OldestFirst() {
		switch {
		case st.Parts[i].Funds.Asset != from.asset:
		case from.allocation != nil:
			st.CollectFromAllocation(tx, i, from.allocation.ID, st.Costs[i])
		default:
			by := bill.PaidBy{Account: from.account}
			st.CoverWith(i, by, st.Costs[i], func(wanted *big.Int) *big.Int { return st.TakeFree(tx, i, by, wanted) })
		}
	}
	st.Finish(tx)
	return before, st.DueIn(from.asset)
}

// creditedParts are those of the bills that a credit can draw on.
type creditedParts struct {
	*crediting
	states []*format4.State
}

func (c *crediting) giveFormat4(req *pb.CreditRequest) error {
	parts := creditedParts{crediting: c}
	for _, b := range c.rows {
		parts.states = append(parts.states, format4.Evaluate(c.tx, &b, priceplan.VersionsOf(c.tx, b.Key.Resource, b.Key.Plan), c.tx.Time))
	}
	wanted, err := c.amountsFor(req, parts.paidOrDue())
	if err != nil {
		return err
	}
	for _, d := range wanted {
		if err := c.giveRest(d, parts.cover(d)); err != nil {
			return err
		}
	}
	for _, st := range parts.states {
		st.PayRefunds(c.tx)
		st.Finish(c.tx)
	}
	return nil
}

func (c *creditedParts) paidOrDue() (all []bill.Debt) {
	for _, st := range c.states {
		for _, i := range st.OldestFirst() {
			p := &st.Parts[i]
			all = bill.AddDebt(all, bill.Debt{Asset: p.Funds.Asset, Scale: p.Funds.Scale, Amount: schema.Add(st.Dues(i).Sum(), p.PaidByShare().Sum())})
		}
	}
	return all
}

func (c *creditedParts) cover(d bill.Debt) (rest *big.Int) {
	rest = d.Amount
	c.eachPart(d.Asset, func(st *format4.State, i int) {
		cancelled := st.CancelDue(i, bill.Credited, rest, c.cause.Reason)
		c.note("", d.Asset, cancelled)
		rest = schema.Sub(rest, cancelled)
	})
	c.eachPart(d.Asset, func(st *format4.State, i int) { rest = schema.Sub(rest, c.refundPart(st, i, rest)) })
	return rest
}

// eachPart calls do for the parts in an asset, newest first.
func (c *creditedParts) eachPart(asset string, do func(st *format4.State, i int)) {
	for _, st := range c.states {
		for _, i := range slices.Backward(st.OldestFirst()) {
			if st.Parts[i].Funds.Asset == asset {
				do(st, i)
			}
		}
	}
}

// refundPart replaces up to a limit of a part's payments by a credit, and returns how much.
func (c *creditedParts) refundPart(st *format4.State, i int, limit *big.Int) *big.Int {
	p := &st.Parts[i]
	paid := p.PaidByShare()
	amount := schema.Min(limit, paid.Sum())
	if amount.Sign() == 0 {
		return amount
	}
	partial := st.PartialFunds(i)
	for j, share := range paid.Apportion(amount) {
		for _, e := range st.GiveBack(i, p.Coverages[j].RemoveLatest(bill.Paid, share)) {
			c.note(e.Account.Path, p.Funds.Asset, e.Amount)
			p.Coverages[j].Cover(creditFor(e, partial))
		}
	}
	st.NoteWaiver(bill.Credited, p.Funds.Asset, c.cause.Reason, amount)
	return amount
}

// creditFor returns the credit that replaces a payment. If partial funds made the payment, the credit
// names them, so that it is traced to the usage of their period and they do not pay for that again.
func creditFor(payment format4.CoverageEntry, partial []format4.DatedAccounts) format4.CoverageEntry {
	credit := format4.CoverageEntry{Kind: bill.Credited, Amount: payment.Amount}
	if slices.ContainsFunc(partial, func(funds format4.DatedAccounts) bool { return funds.HasPaid(payment) }) {
		credit.PaidBy = payment.PaidBy
	}
	return credit
}
