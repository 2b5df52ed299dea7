package usage

import (
	"acquired/fsm/command"
	"acquired/fsm/usage/internal/sale"
)

// GetsAllReceipts reports whether the caller is an auditor, who may have the receipt of any purchase.
func GetsAllReceipts(tx *command.Tx) bool { return sale.GetsAllReceipts(tx) }
