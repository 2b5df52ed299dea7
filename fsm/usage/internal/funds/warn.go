package funds

import (
	"math/big"
	"strconv"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/notify"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/usage/internal/schema"
)

// This file tells a project's manager when money runs low.

const (
	lowPercent = 80
	// endNotice is how long before its end an allocation is announced to end.
	endNotice = 14 * calendar.Day
)

// threshold returns the highest of 0, lowPercent and 100 that used has reached.
func threshold(used, total money.Amount) uint8 {
	switch {
	case used.IsZero():
		return 0
	case used.Cmp(total) >= 0:
		return 100
	case new(big.Int).Mul(used.Big(), big.NewInt(100)).Cmp(new(big.Int).Mul(total.Big(), big.NewInt(lowPercent))) >= 0:
		return lowPercent
	}
	return 0
}

// NotifyManager sends a notification to the manager of a project.
func NotifyManager(tx *command.Tx, of path.Path, kind notify.Type, subject, hint string, details ...notify.Detail) {
	notify.Emit(tx, notify.Event{Type: kind, About: of, To: notify.Manager(tx, of), Subject: subject, Hint: hint, Details: details})
}

func (a *Allocation) warnEndAt() int64 { return max(a.Start, a.End-endNotice) }

// warn announces each threshold once, and again after the allocation was increased or extended.
func (a *Allocation) warn(tx *command.Tx, in ledger.Amounts, used money.Amount) {
	tell := func(kind notify.Type, what, change string) {
		left, reserved, _ := a.standing(tx, tx.Time)
		NotifyManager(tx, a.Project.Path, kind, "Allocation "+a.Name()+" of "+string(a.Project.Path)+" "+what,
			"To ask for more, run: acquired request make -- allocation change "+a.Name()+" "+change,
			notify.Detail{Key: "allocation", Value: a.Name()}, notify.Detail{Key: "used", Value: a.Format(used)},
			notify.Detail{Key: "reserved", Value: a.Format(reserved)}, notify.Detail{Key: "left", Value: a.Format(left)},
			notify.Detail{Key: "end", Value: calendar.Format(a.End - a.End%calendar.Second)})
	}
	reached := threshold(used, schema.AddAmounts(used, in.Free, in.Reserved))
	switch {
	case reached <= a.WarnedPercent:
	case reached == lowPercent:
		tell(notify.AllocationLow, "is "+strconv.Itoa(lowPercent)+"% used", "--add AMOUNT")
	default:
		tell(notify.AllocationExhausted, "is used up", "--add AMOUNT")
	}
	a.WarnedPercent = reached
	if a.WarnedEnd != a.End && tx.Time >= a.warnEndAt() {
		a.WarnedEnd = a.End
		if !a.renews() {
			tell(notify.AllocationEnding, "ends on "+schema.DayName(a.End-1), "--end DATE")
		}
	}
}

// budgetWarning is the highest threshold that was announced for a project's budget in a month.
type budgetWarning struct {
	project path.Path
	month   int64
	budget  money.Amount
	percent uint8
}

func (w *budgetWarning) fields(f kv.Fields) kv.Fields {
	return f.Path(&w.project).Int(&w.month).Amount(&w.budget).Uint8(&w.percent)
}

// BudgetWarnings has the last warning of each project.
var BudgetWarnings = kv.NewTable(&schema.Tables, "usage/budget_warning", (*budgetWarning).fields,
	func(w budgetWarning) path.Path { return w.project }, 0)

// warnOfBudget announces each threshold once for each month and budget. Reservations count.
func warnOfBudget(tx *command.Tx, of path.Path) {
	payer, ok := project.OwnPayer(tx, of, tx.Time)
	if !ok || payer.Most == money.Max || !notify.Enabled(tx) {
		return
	}
	month, _ := calendar.Month(tx.Time)
	used := BudgetAt(of, month, payer.Asset).Used(tx)
	w := budgetWarning{of, month, payer.Most, threshold(used, payer.Most)}
	if was, _ := BudgetWarnings.Get(tx, of); w.percent == 0 || was.month == month && was.budget == w.budget && was.percent >= w.percent {
		return
	}
	BudgetWarnings.Put(tx.Tx, w)
	kind, what := notify.BudgetExhausted, "used up"
	if w.percent == lowPercent {
		kind, what = notify.BudgetLow, strconv.Itoa(lowPercent)+"% used"
	}
	NotifyManager(tx, of, kind, "The budget of "+string(of)+" for "+schema.MonthName(month)+" is "+what, "To raise it, use: acquired project payer set",
		notify.Detail{Key: "budget", Value: payer.Most.Format(payer.Scale) + " " + payer.Asset},
		notify.Detail{Key: "used", Value: used.Format(payer.Scale) + " " + payer.Asset})
}
