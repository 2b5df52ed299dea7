package console

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// payment is what approving a request would take from one account.
type payment struct {
	Account, Amount string
	// Asset, Available and After are empty if the user may not read the account.
	Asset, Available, After string
}

// maxPayments limits the accounts whose balances a request's page looks up.
const maxPayments = 20

// describeMoney fills in p.Payments with the total that approving the command would take from each account, and the
// account's available balance before and after.
func (p *requestPage) describeMoney(v *visit, command proto.Message) (err error) {
	var transfers []*pb.Transfer
	var a *pb.ProjectAllocation
	switch c := command.(type) {
	case *pb.TransferRequest:
		transfers = c.Transfers
	case *pb.OpRequest:
		for _, step := range c.Steps {
			transfers = append(transfers, step.GetTransfer(), &pb.Transfer{Debit: step.GetHold().GetDebit(), Amount: step.GetHold().GetAmount()})
		}
	case *pb.CreateProjectRequest:
		transfers = []*pb.Transfer{{Debit: c.Allocation.GetSource(), Amount: c.Allocation.GetAmount()}}
	case *pb.GrantAllocationRequest:
		transfers = []*pb.Transfer{{Debit: c.Source, Amount: c.Amount}}
	case *pb.RenewAllocationRequest:
		a, err = v.allocationByID(c.Allocation)
		transfers = []*pb.Transfer{{Debit: a.GetSource(), Amount: p.Amount}}
	case *pb.ChangeAllocationRequest:
		a, err = v.allocationByID(c.Allocation)
		transfers = []*pb.Transfer{{Debit: a.GetSource(), Amount: c.Add}}
	}
	if err != nil && !isHidden(err) && !isInvalid(err) {
		return err
	}
	sums := make(map[string]*total)
	for _, t := range transfers {
		if t.GetDebit() == "" || t.GetAmount() == "" {
			continue
		}
		if sums[t.Debit] == nil {
			sums[t.Debit], p.Payments = &total{}, append(p.Payments, payment{Account: t.Debit})
		}
		sums[t.Debit].add(t.Amount)
	}
	for i := range p.Payments {
		pay := &p.Payments[i]
		sum := sums[pay.Account]
		if i < maxPayments {
			account, err := v.ledger.Account(v.Context(), &pb.AccountRequest{Path: pay.Account})
			if err != nil && !isHidden(err) && !isInvalid(err) {
				return err
			}
			pay.Asset, pay.Available = account.GetAsset(), account.GetBalance().GetAvailable()
			// Show the amount with as many decimals as the account's balance has.
			sum.decimals = max(sum.decimals, new(total).add(account.GetBalance().GetBalance()).decimals)
		}
		if pay.Amount, pay.After = sum.String(), pay.Available; pay.Available != "" && pay.Available != "unlimited" {
			pay.After = new(total).add(pay.Available).subtract(pay.Amount).String()
		}
	}
	return nil
}

// paidDebt is what an allocation would pay as soon as it gets its money, and what it would have left then.
type paidDebt struct{ Paid, Left string }

// leftRow labels the row of a request's changes that has an allocation's balance.
const leftRow = "Left"

// describeDebt fills in p.Debt from a dry run of the command, so that the payment rules are not repeated here.
func (p *requestPage) describeDebt(v *visit, command proto.Message) {
	if !p.Answers || p.Own || p.Project == "" {
		return
	}
	// A failed lookup only drops the note, and approving reports its own refusal.
	if overdue, _ := v.overdueBills(p.Project); len(overdue) == 0 {
		return
	}
	tx := client.NewTransaction(v.Caller)
	allocations := pb.NewAllocationClient(tx)
	var before *pb.ProjectAllocation
	var res *pb.AllocationResponse
	switch c := command.(type) {
	case *pb.GrantAllocationRequest:
		res, _ = allocations.Grant(v.Context(), c)
	case *pb.RenewAllocationRequest:
		res, _ = allocations.Renew(v.Context(), c)
	case *pb.ChangeAllocationRequest:
		before, _ = v.allocationByID(c.Allocation)
		res, _ = allocations.Change(v.Context(), c)
	}
	if res == nil || tx.DryRun(v.Context()) != nil {
		return
	}
	after := res.Allocation
	paid := new(total).add(after.Used).subtract(cmp.Or(before.GetUsed(), "0")).String()
	if isZero(paid) {
		return
	}
	p.Debt = &paidDebt{Paid: money(paid, after.Asset), Left: money(after.Left, after.Asset)}
	for _, change := range p.Changes {
		if change.What == leftRow {
			change.After = p.Debt.Left
		}
	}
}
