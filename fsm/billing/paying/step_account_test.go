package paying

import (
	"errors"
	"slices"

	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
)

// deposit adds money to an account.
type deposit struct {
	Account string
	Amount  cents
}

func (s deposit) apply(c *centre, m *model) error { return c.deposit(m.account(s.Account), s.Amount) }

func (s deposit) predict(m *model) bool {
	a := m.account(s.Account)
	a.balance += s.Amount
	return a.isOpen()
}

// drain takes all but an amount of an account's free money.
type drain struct {
	Account string
	Leave   cents
}

func (s drain) apply(c *centre, m *model) error {
	path := accountPath(s.Account)
	return c.deposit(m.account(s.Account), min(0, s.Leave+c.held[path]-c.balances[path]))
}

func (s drain) predict(m *model) bool {
	a := m.account(s.Account)
	amount := max(0, a.free()-s.Leave)
	a.balance -= amount
	return a.isOpen() || amount == 0
}

// freeze freezes an account, which may be that of an allocation.
type freeze struct{ Account string }

func (s freeze) fits(m *model) bool              { return m.account(s.Account) != nil }
func (s freeze) apply(c *centre, _ *model) error { return c.setFrozen(s.Account, true) }
func (s freeze) predict(m *model) bool           { return m.account(s.Account).setFrozen(true) }

type unfreeze struct{ Account string }

func (s unfreeze) fits(m *model) bool              { return m.account(s.Account) != nil }
func (s unfreeze) apply(c *centre, _ *model) error { return c.setFrozen(s.Account, false) }
func (s unfreeze) predict(m *model) bool           { return m.account(s.Account).setFrozen(false) }

func (c *centre) setFrozen(account string, frozen bool) error {
	return do(c, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: c.pathOf(account), Frozen: &frozen})
}

func (a *account) setFrozen(frozen bool) bool {
	a.frozen = frozen
	return !a.closed
}

// closeAccount empties an account and closes it. If that is refused, it puts the money back.
type closeAccount struct{ Account string }

func (s closeAccount) apply(c *centre, m *model) error {
	a, path := m.account(s.Account), accountPath(s.Account)
	if err := c.deposit(a, -c.balances[path]); err != nil {
		return err
	}
	if err := do(c, ledger.CloseAccount, &pb.CloseAccountRequest{Path: path}); err != nil {
		return errors.Join(err, c.deposit(a, c.balances[path]))
	}
	return nil
}

func (s closeAccount) predict(m *model) bool {
	a := m.account(s.Account)
	isPayee := slices.ContainsFunc(m.reservations, func(r *reservation) bool { return r.held() > 0 && m.revenue(r.asset) == a })
	if a.closed || a.frozen && a.balance > 0 || a.held > 0 || isPayee {
		return false
	}
	a.balance, a.frozen, a.closed = 0, false, true
	return true
}
