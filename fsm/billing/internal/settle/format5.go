package settle

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
)

// afterSaleFormat5 leaves an amount that the funds have to the hourly settlement.
func afterSaleFormat5(tx *command.Tx, b *bill.Bill, own *funds.Funds, due money.Amount) {
	if due.Cmp(own.Available(tx, tx.Time)) > 0 {
		One(tx, b)
	}
}
