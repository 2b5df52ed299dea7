package usage

import (
	"acquired/fsm/command"
	"acquired/fsm/notify"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

// warnIfUnpaid announces once that the bill cannot be paid, and again only after it was paid in full.
func (b *bill) warnIfUnpaid(tx *command.Tx, due string) {
	was := b.warned
	b.warned = due != "" && notify.Enabled(tx)
	if b.warned && !was {
		funds.NotifyManager(tx, b.ProjectPath, notify.BillUnpaid, "A bill of "+string(b.ProjectPath)+" for "+schema.MonthName(b.key.Month)+" cannot be paid",
			"Add funds, raise the budget or ask for an allocation. To see the bill, run: acquired usage bills "+string(b.ProjectPath)+" --month "+schema.MonthName(b.key.Month),
			notify.Detail{Key: "resource", Value: string(b.ResourcePath)}, notify.Detail{Key: "plan", Value: b.key.Plan},
			notify.Detail{Key: "due", Value: due})
	}
}
