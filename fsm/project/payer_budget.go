package project

import (
	"slices"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// A payer is a list of accounts that pays for a project during a period, up to a monthly budget. A backdated payer can
// replace another payer's whole period: for example, A has paid since 10 March, and on 20 March B is set to pay from 1
// March. Usage that was already counted still belongs to A, so the project remembers A's budget.

// replacedBudget is the last monthly budget of accounts whose period was replaced after it had begun.
type replacedBudget struct {
	accounts   []Paying
	budget     money.Amount
	replacedAt int64
}

// maxStoredBudgets leaves room above the limit of maxPayers, so that ending a payer is never refused.
const maxStoredBudgets = 2 * maxPayers

func (b *replacedBudget) fields(f kv.Fields) kv.Fields {
	f = kv.List(f, &b.accounts, MaxPaying, (*Paying).Fields)
	return f.Uint(&b.budget.Hi, &b.budget.Lo).Int(&b.replacedAt)
}

// LatestBudget returns the last monthly budget that has come into force for a list of accounts as the
// project's payer. It returns false if the project remembers none.
func LatestBudget(r kv.Reader, project path.Path, accounts []Paying, now int64) (budget money.Amount, ok bool) {
	record, _ := payers.Get(r, project)
	return record.latestBudget(accounts, now)
}

func (p *payersOf) latestBudget(accounts []Paying, now int64) (budget money.Amount, ok bool) {
	// Find the latest period of these accounts that has begun. The periods are sorted by start time.
	var periodStart int64
	for _, payer := range slices.Backward(p.all) {
		if payer.From <= now && slices.Equal(payer.Accounts, accounts) {
			budget, periodStart, ok = payer.MonthlyBudget, payer.From, true
			break
		}
	}
	// A remembered budget takes precedence, unless the period found above began after the replacement.
	for _, replaced := range p.replaced {
		if periodStart <= replaced.replacedAt && slices.Equal(replaced.accounts, accounts) {
			return replaced.budget, true
		}
	}
	return budget, ok
}

// rememberBudget saves the budget of a payer, unless it never came into force. Call it before removing the
// payer's period.
func (p *payersOf) rememberBudget(removed *Payer, now int64) {
	if removed.From > now {
		return
	}
	budget, _ := p.latestBudget(removed.Accounts, now)
	p.forgetBudget(removed.Accounts)
	p.replaced = append(p.replaced, replacedBudget{removed.Accounts, budget, now})
}

func (p *payersOf) forgetBudget(accounts []Paying) {
	p.replaced = slices.DeleteFunc(p.replaced, func(b replacedBudget) bool { return slices.Equal(b.accounts, accounts) })
}

// rememberBudgetsReplacedBy saves the budgets of the affected payers that begin no earlier than next. Call it
// before cutting their periods.
func (p *payersOf) rememberBudgetsReplacedBy(next *Payer, affected []Payer, now int64) error {
	for _, payer := range affected {
		if payer.From >= next.From {
			p.rememberBudget(&payer, now)
		}
	}
	// If next is already in force, its budget supersedes any that is remembered for its accounts.
	if next.From <= now {
		p.forgetBudget(next.Accounts)
	}
	// When the list is over its limit, first drop the budgets that were replaced more than payerMemory ago.
	if len(p.replaced) > maxPayers {
		p.replaced = slices.DeleteFunc(p.replaced, func(b replacedBudget) bool { return b.replacedAt < now-payerMemory })
	}
	if len(p.replaced) > maxPayers {
		return fault.Exhausted.New("too many payers of %s were replaced by backdating: the limit is %d in %d days", p.project, maxPayers, payerMemory/calendar.Day)
	}
	return nil
}
