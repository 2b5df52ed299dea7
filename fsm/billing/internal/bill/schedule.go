package bill

import (
	"slices"
	"strings"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/notify"
)

// This file decides when a bill is settled next. To settle a bill is to price its usage and collect what is due. A
// gauge is a metric that keeps accruing usage, even across months, until its instance stops.

const (
	// MaxSettled is how many bills a command settles.
	MaxSettled = 250
	// MaxSettledPerEntry limits the background settlements of one log entry. It is lower, because nobody
	// waits for the remaining ones, but other commands wait while an entry is applied.
	MaxSettledPerEntry = 80
)

// Outcome is what a settlement has left open.
type Outcome struct {
	Debts []Debt
	// OwesRefund says that a refund could not be paid, and IsNegative that no other bill could take a credit.
	OwesRefund, IsNegative bool
	// HasUncharged says that some usage is free, unless the project gets funds while the month is open.
	HasUncharged bool
	// IsAhead means that a gauge was reported for a future time, at which different funds may be valid.
	IsAhead bool
}

// ScheduleAfter stores a bill that was just settled, with the time of its next settlement. It also creates the next
// month's bill if a gauge has run into that month.
func (b *Bill) ScheduleAfter(tx *command.Tx, versions priceplan.Versions, outcome Outcome) {
	// The bill of a removed project is retried only if it still owes a refund.
	if !schema.IsSameNode(tx, b.ProjectPath, b.Key.Project) {
		var next int64
		if outcome.OwesRefund {
			next = tx.Time + calendar.Day
		}
		b.Schedule(tx, next)
		return
	}
	var due []string
	for _, d := range outcome.Debts {
		due = append(due, d.String())
	}
	b.warnIfUnpaid(tx, strings.Join(due, " and "))
	b.Schedule(tx, b.nextSettlement(tx, versions, outcome))
	b.OpenNext(tx, versions)
}

// nextSettlement returns when to settle the bill again, or 0 if that is not needed until more usage is counted.
func (b *Bill) nextSettlement(tx *command.Tx, versions priceplan.Versions, outcome Outcome) int64 {
	start, end := calendar.Month(b.Key.Month)
	closes := schema.ClosesAt(tx, start)
	isBalanced := len(outcome.Debts) == 0 && !outcome.OwesRefund && !outcome.IsNegative
	// A bill that is not balanced is retried hourly until its month would normally close, and daily after that. A
	// balanced bill is settled daily for as long as it can change without a new record.
	switch {
	case !isBalanced && tx.Time < end+schema.ClosingPolicyOf(tx, start).Slack:
		return tx.Time + schema.Hour
	case !isBalanced:
		return tx.Time + calendar.Day
	case tx.Time < end && (outcome.HasUncharged || outcome.IsAhead || b.runs(tx, versions, true)):
		return min(tx.Time+calendar.Day, end)
	case tx.Time < closes && outcome.HasUncharged:
		return min(tx.Time+calendar.Day, closes)
	}
	return 0
}

// OpenNext creates the bill of the following month if a gauge ran into it, and returns its key.
func (b *Bill) OpenNext(tx *command.Tx, versions priceplan.Versions) (key schema.BillKey, opened bool) {
	_, monthEnd := calendar.Month(b.Key.Month)
	next := Bill{Key: schema.BillKey{Month: monthEnd, ProjectPlanKey: b.Key.ProjectPlanKey}, Paths: b.Paths}
	if tx.Time < monthEnd || Table.Ref(tx, next.Key) != nil {
		return key, false
	}
	accrued := func(s LineUsage) bool { return s.Quantity.Sign() != 0 }
	// The next bill is needed if a gauge is still running or, from format 3, has accrued any usage in the next month.
	if !b.runs(tx, versions, false) && (tx.Format < 3 || !slices.ContainsFunc(next.LineUsages(tx, versions, tx.Time), accrued)) {
		return key, false
	}
	next.Schedule(tx, tx.Time+schema.Hour)
	return next.Key, true
}

// warnIfUnpaid notifies the project's manager once that the bill cannot be paid. It notifies them again only after the
// bill has been paid in full in between. due lists the unpaid amounts, and is empty if there are none.
func (b *Bill) warnIfUnpaid(tx *command.Tx, due string) {
	wasWarned := b.Warned
	b.Warned = due != "" && notify.Enabled(tx)
	if b.Warned && !wasWarned {
		funds.NotifyManager(tx, b.ProjectPath, notify.BillUnpaid,
			"A bill of "+string(b.ProjectPath)+" for "+schema.MonthName(b.Key.Month)+" cannot be paid",
			"Add funds, raise the budget or ask for an allocation. To see the bill, run: acquired usage bills "+string(b.ProjectPath)+" --month "+schema.MonthName(b.Key.Month),
			notify.Detail{Key: "resource", Value: string(b.ResourcePath)}, notify.Detail{Key: "plan", Value: b.Key.Plan},
			notify.Detail{Key: "due", Value: due})
	}
}
