package funds

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
)

// PayBill pays up to amount of a bill from the reserved money, releases the rest, and returns how much it paid. It
// calls capture with each hold and that hold's part of the amount. capture must either pay the part, close the hold and
// return true, or change nothing. The payments move from the budget of the reservation's month to the budget of month,
// which is the bill's.
func (res *Reservation) PayBill(tx *command.Tx, month int64, amount money.Amount, capture func(*Hold, money.Amount) bool) (paid money.Amount) {
	for i, part := range res.split(amount) {
		hold := res.holds[i]
		if part.IsZero() || !capture(&hold, part) {
			hold.release(tx, hold.Amount)
			continue
		}
		paid = schema.AddAmounts(paid, part)
		hold.afterRelease(tx, schema.SubOrZero(hold.Amount, part))
		if hold.Budget.Payer != "" && hold.Budget.Month != month {
			hold.Amount = part
			hold.moveTo(tx, BudgetKey{month, hold.Budget.Payer})
		}
		hold.countAsPaid(tx, part)
	}
	res.holds = nil
	return paid
}
