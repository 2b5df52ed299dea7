package funds

import (
	"math/big"
	"slices"
	"strconv"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/notify"
	"acquired/fsm/project"
)

// This file warns a project's manager when an allocation (a grant of money for a period) runs low or ends, and when the
// monthly budget of one of the project's payers runs low.

const (
	lowPercent = 80
	// endNotice is how long before an allocation's end the manager is reminded of it.
	endNotice = 14 * calendar.Day
)

// reachedThreshold returns the highest of 0, lowPercent and 100 that used has reached.
func reachedThreshold(used, total money.Amount) uint8 {
	usedTimes100 := new(big.Int).Mul(used.Big(), big.NewInt(100))
	lowTimes100 := new(big.Int).Mul(total.Big(), big.NewInt(lowPercent))
	switch {
	case used.IsZero():
		return 0
	case used.Cmp(total) >= 0:
		return 100
	case usedTimes100.Cmp(lowTimes100) >= 0:
		return lowPercent
	}
	return 0
}

// NotifyManager sends a notification to the manager of a project.
func NotifyManager(tx *command.Tx, projectPath path.Path, kind notify.Type, subject, hint string, details ...notify.Detail) {
	notify.Emit(tx, notify.Event{Type: kind, About: projectPath, To: notify.Manager(tx, projectPath), Subject: subject, Hint: hint, Details: details})
}

func (a *Allocation) warnEndAt() int64 { return max(a.Start, a.End-endNotice) }

// sendWarnings announces each threshold once, and again after the allocation was increased or extended.
func (a *Allocation) sendWarnings(tx *command.Tx, balances ledger.Amounts, used money.Amount) {
	send := func(kind notify.Type, status, flags string) {
		left, reserved, _ := a.displayedAmounts(tx, tx.Time)
		NotifyManager(tx, a.Project.Path, kind, "Allocation "+a.Name()+" of "+string(a.Project.Path)+" "+status,
			"To ask for more, run: acquired request make -- allocation change "+a.Name()+" "+flags,
			notify.Detail{Key: "allocation", Value: a.Name()}, notify.Detail{Key: "used", Value: a.Format(used)},
			notify.Detail{Key: "reserved", Value: a.Format(reserved)}, notify.Detail{Key: "left", Value: a.Format(left)},
			notify.Detail{Key: "end", Value: calendar.Format(a.End - a.End%calendar.Second)})
	}
	reached := reachedThreshold(used, schema.AddAmounts(used, balances.Free, balances.Reserved))
	switch {
	case reached <= a.WarnedPercent:
	case reached == lowPercent:
		send(notify.AllocationLow, "is "+strconv.Itoa(lowPercent)+"% used", "--add AMOUNT")
	default:
		send(notify.AllocationExhausted, "is used up", "--add AMOUNT")
	}
	a.WarnedPercent = reached
	if a.WarnedEnd != a.End && tx.Time >= a.warnEndAt() {
		a.WarnedEnd = a.End
		if !a.renews() && !a.isRenewed(tx) {
			send(notify.AllocationEnding, "ends on "+schema.DayName(a.End-1), "--end DATE")
		}
	}
}

// announceEnd tells the manager that the allocation has ended without a renewal. It does so only once, because only the
// first update after the end finds a Due that is not after End.
func (a *Allocation) announceEnd(tx *command.Tx) {
	isFirstUpdate := a.Due != 0 && a.Due <= a.End
	if tx.Format < notify.ManagerEventsFormat || !isFirstUpdate || a.Cancelled || !notify.Enabled(tx) || a.isRenewed(tx) {
		return
	}
	_, used := a.Balance(tx, tx.Time)
	NotifyManager(tx, a.Project.Path, notify.AllocationEnded, "Allocation "+a.Name()+" of "+string(a.Project.Path)+" has ended",
		"To ask for a renewal, run: acquired request make -- allocation renew "+a.Name(),
		notify.Detail{Key: "allocation", Value: a.Name()}, notify.Detail{Key: "used", Value: a.Format(used)},
		notify.Detail{Key: "end", Value: calendar.Format(a.End - a.End%calendar.Second)})
}

// budgetWarning is the highest threshold that was announced for a project's budget in a month.
type budgetWarning struct {
	project path.Path
	month   int64
	// only is used if the project has a single payer, and separate if it has several payers at the same time.
	only     budgetThreshold
	separate []budgetThreshold
}

// maxSeparateWarnings is as many payers as a project can have.
const maxSeparateWarnings = 400

type budgetThreshold struct {
	// resource identifies the payer by its first resource, if the project has several payers. Otherwise it is empty.
	resource path.Path
	budget   money.Amount
	percent  uint8
}

// includes reports whether announcing t has made it unnecessary to announce other.
func (t budgetThreshold) includes(other budgetThreshold) bool {
	return t.resource == other.resource && t.budget == other.budget && t.percent >= other.percent
}

func (w *budgetWarning) fields(f kv.Fields) kv.Fields {
	f = f.Path(&w.project).Int(&w.month).Amount(&w.only.budget).Uint8(&w.only.percent)
	if f.End(len(w.separate) == 0) {
		return f
	}
	return kv.List(f, &w.separate, maxSeparateWarnings, func(t *budgetThreshold, f kv.Fields) kv.Fields {
		return f.Path(&t.resource).Amount(&t.budget).Uint8(&t.percent)
	})
}

// BudgetWarnings has the last warning of each project.
var BudgetWarnings = kv.NewTable(&schema.Tables, "usage/budget_warning", (*budgetWarning).fields,
	func(w budgetWarning) path.Path { return w.project }, 0)

// warnOfBudget announces each threshold once for each month, payer and budget. Only paid money counts.
func warnOfBudget(tx *command.Tx, projectPath path.Path) {
	present := presentPayers(tx, projectPath)
	month, _ := calendar.Month(tx.Time)
	for _, payer := range present {
		if payer.MonthlyBudget == money.Max || !notify.Enabled(tx) {
			continue
		}
		used := BudgetAt(projectPath, month, payer.Asset).paidBy(tx, payer.Accounts)
		reached := budgetThreshold{budget: payer.MonthlyBudget, percent: reachedThreshold(used, payer.MonthlyBudget)}
		if len(present) > 1 {
			reached.resource = payer.Resources[0]
		}
		w, _ := BudgetWarnings.Get(tx, projectPath)
		if w.month != month {
			w = budgetWarning{project: projectPath, month: month}
		}
		includesReached := func(t budgetThreshold) bool { return t.includes(reached) }
		if reached.percent == 0 || w.only.includes(reached) || slices.ContainsFunc(w.separate, includesReached) {
			continue
		}
		w.remember(reached)
		BudgetWarnings.Put(tx.Tx, w)
		w.announce(tx, reached, &payer, used)
	}
}

// presentPayers returns a project's own payers that pay now.
func presentPayers(tx *command.Tx, projectPath path.Path) (present []project.Payer) {
	now := schema.TimeRange{First: tx.Time, Last: tx.Time}
	for _, payer := range project.OwnPayers(tx, projectPath) {
		if now.Overlaps(payer.From, payer.Until) {
			present = append(present, payer)
		}
	}
	return present
}

func (w *budgetWarning) remember(reached budgetThreshold) {
	if reached.resource == "" {
		w.only = reached
		return
	}
	others := slices.DeleteFunc(slices.Clone(w.separate), func(t budgetThreshold) bool { return t.resource == reached.resource })
	if len(others) == maxSeparateWarnings {
		others = others[1:]
	}
	w.separate = append(others, reached)
}

func (w *budgetWarning) announce(tx *command.Tx, reached budgetThreshold, payer *project.Payer, used money.Amount) {
	name, hint := "The budget", "To raise it, use: acquired project payer set"
	if reached.resource != "" { // the manager may not be allowed to View the resource, so the amount identifies the budget
		name = "A budget"
		hint = "Find it with: acquired budget list. To raise it, use: acquired budget set --resource RESOURCE"
	}
	kind, status := notify.BudgetExhausted, "used up"
	if reached.percent == lowPercent {
		kind = notify.BudgetLow
		status = strconv.Itoa(lowPercent) + "% used"
	}
	NotifyManager(tx, w.project, kind, name+" of "+string(w.project)+" for "+schema.MonthName(w.month)+" is "+status, hint,
		notify.Detail{Key: "budget", Value: payer.MonthlyBudget.Format(payer.Scale) + " " + payer.Asset},
		notify.Detail{Key: "used", Value: used.Format(payer.Scale) + " " + payer.Asset})
}
