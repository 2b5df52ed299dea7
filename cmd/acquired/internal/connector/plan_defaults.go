package connector

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// planDefaults gives a user another default account while the present one blocks them, because a plain
// sbatch would fail.
func (r *round) planDefaults(c *changes) {
	moved, changed := r.planDefaultsBack(c)
	var open map[string]string
	for _, key := range r.saved.keys() {
		user, o := key.user, r.saved.originals[key]
		isBlocked := o.hasBlock() && o.held != heldBlock && r.layout.wishFor(r.accounts.find(key)) == wantBlocked
		if !isBlocked || changed[user] || r.defaults[user] != key.account {
			continue
		}
		if open == nil {
			open = r.bestOpenAccounts()
		}
		if open[user] == "" {
			continue
		}
		r.saved.edit(cmp.Or(moved[user], key)).settings[defaultAccount] = key.account + " " + open[user]
		changed[user] = true
		c.defaults = append(c.defaults, newDefault(user, open[user], "instead of "+key.account))
	}
}

// planDefaultsBack restores the default accounts that no longer block their users. It returns the original
// default of each user who keeps another one, and the users whose default it restores.
func (r *round) planDefaultsBack(c *changes) (moved map[string]associationKey, restored map[string]bool) {
	moved, restored = make(map[string]associationKey), make(map[string]bool)
	for _, key := range r.saved.keys() {
		o := r.saved.originals[key]
		if !o.has(defaultAccount) {
			continue
		}
		present := r.defaults[key.user]
		chosenBySite := !slices.Contains(strings.Fields(o.settings[defaultAccount]), present)
		switch {
		case chosenBySite || present == key.account:
			r.saved.forget(key, defaultAccount)
		case r.layout.wishFor(r.accounts.find(key)) == wantAsFound:
			back := newDefault(key.user, key.account, "as it was")
			back.done = func() { r.saved.forget(key, defaultAccount) }
			c.defaults = append(c.defaults, back)
			restored[key.user] = true
		default:
			moved[key.user] = key
		}
	}
	return moved, restored
}

func newDefault(user, account, detail string) *Change {
	return newChange(actionDefault, associationKey{account: account, user: user}, detail, defaultAccount+"="+account)
}

// bestOpenAccounts returns the best default account for each user who can submit to any.
func (r *round) bestOpenAccounts() map[string]string {
	best := make(map[string]string)
	for _, name := range slices.Sorted(maps.Keys(r.accounts)) {
		for user, associations := range r.accounts[name].users {
			if !slices.ContainsFunc(associations, r.isOpenAfterRound) {
				continue
			}
			if best[user] == "" || r.compareAsDefault(name, best[user]) > 0 {
				best[user] = name
			}
		}
	}
	return best
}

// isOpenAfterRound reports whether an existing association accepts jobs once the round has blocked and unblocked users.
func (r *round) isOpenAfterRound(user *association) bool {
	o, wish := r.saved.originals[user.key], r.layout.wishFor(user)
	switch {
	case user.planned || wish == wantBlocked:
		return false
	case wish == wantAsFound && o.hasBlock():
		return !slices.ContainsFunc(blockLimits[:], func(limit string) bool { return o.settings[limit] == "0" })
	}
	return !slices.Contains(user.jobs[:], 0)
}

// compareAsDefault is positive if the account a makes a better default than b.
func (r *round) compareAsDefault(a, b string) int {
	return cmp.Or(cmp.Compare(r.rankAsDefault(a), r.rankAsDefault(b)), cmp.Compare(r.fundsOf(a), r.fundsOf(b)))
}

func (r *round) rankAsDefault(account string) int {
	switch p := r.layout.owners[account]; {
	case p == nil: // its jobs may go uncharged
		return 0
	case p.limited && r.fundsOf(account) == 0: // its jobs wait
		return 1
	case !p.enforced: // the user may have left this project too
		return 2
	}
	return 3
}
