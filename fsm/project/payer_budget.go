package project

import (
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/proto/fault"
)

// A backdated payer can replace the whole period of another. Counted usage still belongs to the
// replaced payer, so the project remembers the budget that limits what it pays.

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
	of, _ := payers.Get(r, project)
	return of.latestBudget(accounts, now)
}

func (p *payersOf) latestBudget(accounts []Paying, now int64) (budget money.Amount, ok bool) {
	var since int64
	for _, one := range slices.Backward(p.all) {
		if one.From <= now && slices.Equal(one.Accounts, accounts) {
			budget, since, ok = one.Most, one.From, true
			break
		}
	}
	for _, replaced := range p.replaced {
		if since <= replaced.replacedAt && slices.Equal(replaced.accounts, accounts) {
			return replaced.budget, true
		}
	}
	return budget, ok
}

// rememberBudget must be called before a payer's period is removed. A budget that never came into
// force is not remembered.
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

// rememberBudgetsReplacedBy must be called before next cuts the affected periods.
func (p *payersOf) rememberBudgetsReplacedBy(next *Payer, affected []Payer, now int64) error {
	for _, one := range affected {
		if one.From >= next.From {
			p.rememberBudget(&one, now)
		}
	}
	if next.From <= now {
		p.forgetBudget(next.Accounts)
	}
	if len(p.replaced) > maxPayers {
		p.replaced = slices.DeleteFunc(p.replaced, func(b replacedBudget) bool { return b.replacedAt < now-payerMemory })
	}
	if len(p.replaced) > maxPayers {
		return fault.Exhausted.New("too many payers of %s were replaced by backdating: the limit is %d in %d days", p.project, maxPayers, payerMemory/calendar.Day)
	}
	return nil
}
