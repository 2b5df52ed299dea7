package settle

import (
	"iter"
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/convert"
	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
)

// Reading is a read-only, current view of a bill of format 4 or later. Payments, credits and write-offs that exceed the
// cost of their usage have already been released.
type Reading interface {
	Summary() *bill.Summary
	Debts() []bill.Debt
	OwesRefund() bool
	FallsShort() bool
	AllowanceShare(*funds.AllowanceState) (due, paid *big.Int)
	FundsOfRecord(*bill.Record) *funds.Snapshot
}

func readBill(r kv.Reader, format uint32, row *bill.Bill, versions priceplan.Versions, now int64) Reading {
	if format < item.Format || convert.IsPending(r, row, versions, now) {
		return format4.Evaluate(r, row, versions, now)
	}
	b := item.LoadTotals(r, row, versions, now)
	if b == nil {
		b = item.Load(r, row, versions, now)
		b.Trim()
	}
	return b
}

// Read returns a bill for a query.
func Read(v *command.ReadView, row *bill.Bill) Reading {
	return readBill(v, system.CurrentFormat(v), row, priceplan.VersionsOf(v, row.Key.Resource, row.Key.Plan), v.Time)
}

// Debts returns what a bill has due, for a command.
func Debts(tx *command.Tx, row *bill.Bill) []bill.Debt {
	return readBill(tx, tx.Format, row, priceplan.VersionsOf(tx, row.Key.Resource, row.Key.Plan), tx.Time).Debts()
}

// Summarize returns the sums of a bill.
func Summarize(v *command.ReadView, row *bill.Bill) *bill.Summary { return Read(v, row).Summary() }

// IsConverting reports whether bills of earlier formats are still being converted to items.
func IsConverting(r kv.Reader) bool { return convert.IsUnderWay(r) }

// AllPayments returns the payments of all bills since format 4, as the budgets have counted them.
func AllPayments(v *command.ReadView) iter.Seq[bill.Payment] {
	return func(yield func(bill.Payment) bool) {
		for row := range bill.Table.All(v) {
			old, _ := format4.Breakdowns.Get(v, row.Key)
			payments := old.Payments()
			if item.HasHeader(v, row.Key) {
				payments = item.Load(v, &row, priceplan.VersionsOf(v, row.Key.Resource, row.Key.Plan), v.Time).Payments()
			}
			for _, refund := range item.HeaderOf(v, row.Key).BudgetedRefunds { // the payments above count it for its account
				payment := bill.Payment{Bill: row.Key, PaidBy: bill.PaidBy{Of: refund.Of}, Asset: refund.Asset, Amount: refund.Amount}
				payments = append(payments, payment)
			}
			for _, p := range payments {
				if !yield(p) {
					return
				}
			}
		}
	}
}
