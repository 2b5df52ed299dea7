package billing

import (
	"acquired/fsm/billing/internal/sale"
	"acquired/fsm/core/command"
)

// GetsAllReceipts reports whether the caller is an auditor, who may have the receipt of any purchase.
func GetsAllReceipts(tx *command.Tx) bool { return sale.GetsAllReceipts(tx) }
