package ledger

import (
	"acquired/fsm/internal/facts"
	"acquired/fsm/kv"
)

// What the audit log records of the package's tables: see package facts.

var _ = facts.Watch(accounts, func(r kv.Reader, a *account, s *facts.Set) {
	if a.kind == ephemeral { // they come and go with transfers
		return
	}
	scale := ScaleOf(r, a.asset)
	o := s.Add(facts.At(a.path), "account", "").Text("asset", a.asset).Text("state", accountStates[a.state])
	switch {
	case a.unlimited:
		o.Text("overdraft", Unlimited)
	case !a.overdraft.IsZero():
		o.Text("overdraft", a.overdraft.Format(scale))
	}
	if a.hasCeiling {
		o.Text("ceiling", a.ceiling.Format(scale))
	}
	if a.hasDailyLimit {
		o.Text("daily_limit", a.dailyLimit.Format(scale))
	}
	o.Flag("transient", a.kind == transient).Flag("hold_overdraft", a.holdOverdraft).Text("owner", string(a.owner))
})

var _ = facts.Watch(metadata, func(r kv.Reader, p *particulars, s *facts.Set) {
	a, exists := accounts.Get(r, p.account)
	if !exists {
		return
	}
	o := s.Add(facts.At(a.path), "metadata", "")
	for _, m := range p.metadata {
		o.Text(m.key, m.value)
	}
})
