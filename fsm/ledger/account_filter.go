package ledger

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// accountFilter selects the accounts in a subtree that the caller of a query may Read.
type accountFilter struct {
	v     *command.ReadView
	under path.Path
	cache map[command.ID]bool
}

func newAccountFilter(v *command.ReadView, under path.Path) *accountFilter {
	return &accountFilter{v: v, under: under, cache: make(map[command.ID]bool)}
}

// allowsEither reports whether either account passes the filter, which makes an entry or hold between
// them visible.
func (f *accountFilter) allowsEither(debit, credit *account) bool {
	return f.allows(debit) || f.allows(credit)
}

// allows reports whether an account passes the filter. It caches the permission check.
func (f *accountFilter) allows(a *account) bool {
	if !f.under.Covers(a.path) {
		return false
	}
	allowed, ok := f.cache[a.id]
	if !ok {
		allowed = f.mayRead(a)
		f.cache[a.id] = allowed
	}
	return allowed
}

// showsAsGone reports whether the account was removed, and the caller may know that.
func (f *accountFilter) showsAsGone(a *account) bool {
	_, exists := accounts.Get(f.v, a.id)
	return !exists && f.mayRead(a)
}

// mayRead checks Read on the account or, if it was removed, on the nearest node that existed when it was
// opened. A later account with the same path therefore gives no access.
func (f *accountFilter) mayRead(a *account) bool {
	at := tree.NearestAsOf(f.v, a.path, a.id.Index).Path
	return acl.Allow(f.v, &f.v.Caller, f.v.Time, needs(command.Read, at)) == nil
}
