package billing_test

import (
	"math/big"
	"slices"

	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// plantLevel changes the level of an instance's gauges at a time without a record. Lines follow, so
// only the records can reveal the error.
var plantLevel = command.Define(&billing.Commands, "usage.plant_level", command.Public[*pb.StopUsageRequest],
	func(tx *command.Tx, req *pb.StopUsageRequest) (*pb.StopUsageResponse, error) {
		batch := meter.NewBatch(tx)
		for _, s := range slices.Collect(bill.AllSeries.All(tx)) {
			versions := batch.Versions(s.Resource, s.Plan)
			for _, name := range versions.Gauges() {
				if s.Instance == req.Instance {
					batch.SetGauge(&s, versions, name, big.NewInt(99), req.AtUnixNanos)
				}
			}
		}
		return &pb.StopUsageResponse{}, nil
	})

// plantFundsError makes the mistake that the request's Instance names.
var plantFundsError = command.Define(&billing.Commands, "usage.plant_funds_error", command.Public[*pb.StopUsageRequest],
	func(tx *command.Tx, req *pb.StopUsageRequest) (_ *pb.StopUsageResponse, err error) {
		cent := money.Amount{Lo: 1}
		a := slices.Collect(funds.Allowances.All(tx))[0]
		budget := funds.BudgetAt(a.ProjectPath, tx.Time, a.Asset)
		switch req.Instance {
		case "orphaned hold":
			err = ledger.Reserve(tx, "tab#1.1", "/account/physics", "/account/cloud", cent)
		case "released hold":
			err = ledger.Release(tx, a.CopyHolds()[0].Name, cent)
		case "miscounted budget":
			budget.Unspend(tx, cent)
		case "wrong account in a budget":
			budget.Unspend(tx, cent)
			budget.SpendFrom(tx, a.CopyHolds()[0].Account, cent)
		case "reservation counted as paid":
			row, _ := funds.Spendings.Get(tx, budget.BudgetKey)
			row.Accounts = slices.Clone(row.Accounts)
			row.Accounts[0].Reserved = money.Amount{}
			funds.Spendings.Put(tx.Tx, row)
		case "lost budget":
			funds.Spendings.Delete(tx.Tx, budget.BudgetKey)
		case "grown line", "stale totals":
			line := slices.Collect(bill.Lines.All(tx))[0]
			line.Quantity = new(big.Int).Add(line.Quantity, big.NewInt(1))
			bill.Lines.Put(tx.Tx, line)
		case "unposted payment":
			_, err = ledger.PayFor(tx, "usage#1.1.basic/2026-03/1", "Usage", []path.Path{"/account/physics"}, "/account/cloud", cent)
		case "posting without money":
			posting.PostOpening(tx, posting.Posting{Account: project.Paying{Path: "/account/other"}, Asset: a.Asset, Amount: cent.Big()})
		case "unrecorded payment":
			one := slices.Collect(funds.Allocations.All(tx))[0]
			_, err = ledger.Pay(tx, "planted#1", []path.Path{"/account/physics"}, one.Account.Path, cent)
		}
		return &pb.StopUsageResponse{}, err
	})
