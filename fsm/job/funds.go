package job

import (
	"errors"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// A job is paid either from an account that its submitter names, or from its project's funds. This file
// handles project funds, where one reservation can hold money in several accounts.

func (rsv *reservation) usesFunds() bool { return rsv.plan != "" }

// fundedBill returns an empty bill for the funds of an order's project.
func fundedBill(r kv.Reader, now int64, q *queue, o *order) (*bill, error) {
	f, ok := billing.FundsOf(r, o.project, q.resource, q.plan, now)
	if !ok {
		refusal, _ := errors.AsType[*fault.Fault](f.Refusal(r, o.project, q.resource, noMoney, now))
		conflict := *refusal
		conflict.Kind = fault.Conflict // as in released versions
		return nil, &conflict
	}
	rsv := reservation{project: f.Project, asset: f.Asset, scale: f.Scale, resource: q.resource, plan: q.plan}
	return &bill{payers: f.Accounts(r), funds: &f, reservation: rsv}, nil
}

// reserveFunds reserves an additional amount in the project's funds, either completely or not at all.
func (rsv *reservation) reserveFunds(tx *command.Tx, amount money.Amount, description string) error {
	if tx.Format < 4 {
		return rsv.reserveFundsFormat3(tx, amount, description)
	}
	project := rsv.project // a reservation from format 3 does not record its jobs' project
	if rsv.hasPurchase() {
		project = rsv.purchase.Purpose.Project.Path
	}
	f, _ := billing.FundsOf(tx, project, rsv.resource, rsv.plan, tx.Time)
	if f.Asset != rsv.asset {
		return fault.Conflict.New("the jobs are paid in %s, but %s no longer has funds in that asset", rsv.asset, project).With("path", string(project))
	}
	rsv.fundHolds.Name, f.Payee = rsv.holdName(), rsv.payee
	if err := rsv.fundHolds.Reserve(tx, &f, project, rsv.resource, amount, description); err != nil {
		return err
	}
	if rsv.held.IsZero() {
		rsv.payer = rsv.fundHolds.FirstAccount()
	}
	rsv.held = rsv.fundHolds.Held()
	return nil
}

// captureFunds pays the cost of the jobs. If an account refuses, the rest is tried again later.
func (rsv *reservation) captureFunds(tx *command.Tx, cost money.Amount) {
	var err error
	if tx.Format < 4 {
		err = rsv.captureFundsFormat3(tx, cost)
	} else {
		var paid money.Amount
		rsv.adoptPayments(tx)
		paid, err = rsv.fundHolds.Pay(tx, rsv.findPurchase(tx), mustSubtract(cost, rsv.paid))
		rsv.paid, _ = rsv.paid.Add(paid)
	}
	rsv.setDue(tx, 0)
	if rsv.held, rsv.paymentFailed = rsv.fundHolds.Held(), err != nil; rsv.paymentFailed {
		rsv.setDue(tx, tx.Time+paymentRetryInterval)
	}
	reservations.Put(tx.Tx, *rsv)
}

// accountAmount is what an account holds for a reservation, or has paid.
type accountAmount struct {
	account path.Path
	amount  money.Amount
}

// accounts returns the accounts that hold or paid the reservation's money, in the order in which they reserved it.
func (rsv *reservation) accounts(r kv.Reader) (all []accountAmount) {
	positions := make(map[path.Path]int)
	for _, h := range billing.HoldsOf(r, rsv.holdName()) {
		amount, _ := h.Remaining.Add(h.Captured)
		if i, ok := positions[h.Debit]; ok {
			all[i].amount, _ = all[i].amount.Add(amount)
		} else if !amount.IsZero() {
			positions[h.Debit], all = len(all), append(all, accountAmount{h.Debit, amount})
		}
	}
	return all
}

// listHolds reports the money that each reservation holds. It implements command.Hooks.Holds.
func listHolds(r kv.Reader, add func(command.Hold)) {
	for rsv := range reservations.All(r) {
		for _, h := range rsv.fundHolds.Holds() {
			add(h)
		}
		if !rsv.usesFunds() && !rsv.held.IsZero() {
			add(command.Hold{Name: rsv.holdName(), Amount: rsv.held.Big(), Budget: rsv.project, Month: rsv.opened})
		}
	}
}
