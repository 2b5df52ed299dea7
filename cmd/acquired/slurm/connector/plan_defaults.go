package connector

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
)

// defaultRank is how well an account suits a user as their default. It does not depend on funds, so that
// a user's jobs do not move to another project when a grant is used up.
type defaultRank int

const (
	// rankUnsuitable: the user is blocked, or is not a member of the project that would pay.
	rankUnsuitable defaultRank = iota
	rankNoProject
	rankObserved
	rankEnforced
)

// planDefaults moves a user's default Slurm account away from an account in which the user is blocked, because sbatch
// without --account would fail. It moves the default again whenever another account has a higher rank.
func (r *round) planDefaults(c *changes) {
	displaced, restored := r.planDefaultsBack(c)
	for _, key := range r.saved.keys() {
		o := r.saved.originals[key]
		_, isMoved := displaced[key.user]
		isBlocked := o.hasBlock() && r.layout.wishFor(r.accounts.find(key)) == wantBlocked
		if isBlocked && !isMoved && !restored[key.user] && r.defaults[key.user] == key.account {
			displaced[key.user] = key
		}
	}
	ranksByUser := r.rankAccounts(displaced)
	for _, user := range slices.Sorted(maps.Keys(ranksByUser)) {
		ranks, present := ranksByUser[user], r.defaults[user]
		best := slices.MaxFunc(slices.Sorted(maps.Keys(ranks)), func(a, b string) int {
			return cmp.Or(cmp.Compare(ranks[a], ranks[b]), cmp.Compare(r.spendableIn(a), r.spendableIn(b)))
		})
		if ranks[best] > ranks[present] && !r.isBlockUndecided(present, user) {
			r.saved.edit(displaced[user]).settings[defaultAccount] = present + " " + best
			c.defaults = append(c.defaults, newDefault(user, best, "instead of "+present))
		}
	}
}

// isBlockUndecided reports whether a user's block waits for confirmation, or their membership is unknown.
func (r *round) isBlockUndecided(account, user string) bool {
	a := r.accounts[account]
	return a != nil && slices.ContainsFunc(a.users[user], func(each *association) bool {
		o := r.saved.originals[each.key]
		return o.hasBlock() && o.held == heldBlock || r.layout.wishFor(each) == wantUnchanged
	})
}

// planDefaultsBack restores each original default account in which the user is no longer blocked. moved has the
// original default of each user who keeps a substitute, and restored has the users who get their default back.
func (r *round) planDefaultsBack(c *changes) (moved map[string]associationKey, restored map[string]bool) {
	moved, restored = make(map[string]associationKey), make(map[string]bool)
	for _, key := range r.saved.keys() {
		o := r.saved.originals[key]
		if !o.has(defaultAccount) {
			continue
		}
		present := r.defaults[key.user]
		// The saved value names the two accounts of the connector's last move. Any other default was set in Slurm.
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

// rankAccounts returns the rank of each account to which these users can submit, by user and account.
func (r *round) rankAccounts(users map[string]associationKey) map[string]map[string]defaultRank {
	ranks := make(map[string]map[string]defaultRank)
	for name, a := range r.accounts {
		for user, associations := range a.users {
			if _, isWanted := users[user]; !isWanted || !slices.ContainsFunc(associations, r.isOpenAfterRound) {
				continue
			}
			if ranks[user] == nil {
				ranks[user] = make(map[string]defaultRank)
			}
			ranks[user][name] = r.rankAsDefault(name, user)
		}
	}
	return ranks
}

// isOpenAfterRound reports whether an association accepts jobs once the round has added, blocked and unblocked users.
func (r *round) isOpenAfterRound(user *association) bool {
	o, wish := r.saved.originals[user.key], r.layout.wishFor(user)
	switch {
	case wish == wantBlocked:
		return false
	case wish == wantAsFound && o.hasBlock():
		return !slices.ContainsFunc(blockLimits[:], func(limit string) bool { return o.settings[limit] == "0" })
	}
	return !slices.Contains(user.jobs[:], 0)
}

func (r *round) rankAsDefault(account, user string) defaultRank {
	switch p := r.layout.chargedFor(account); {
	case p == nil:
		return rankNoProject
	case p.account == account && p.members[user].name != "":
		return rankEnforced
	case r.unixUsersOf(p)[user]:
		return rankObserved
	}
	return rankUnsuitable
}

// unixUsersOf returns the lower-case Unix names of the members who may submit, even if the project is only observed.
func (r *round) unixUsersOf(p *project) map[string]bool {
	if p.unixUsers != nil || p.Barred != "" {
		return p.unixUsers
	}
	p.unixUsers = make(map[string]bool)
	for _, m := range r.membersOf(p.RosterProject) {
		if m.UnixName != "" || r.names.rivalOf(m.Principal) == "" {
			name := cmp.Or(m.UnixName, path.Base(m.Principal))
			p.unixUsers[strings.ToLower(name)] = true
		}
	}
	return p.unixUsers
}

// spendableIn returns the funds of an account, but at least 1 if its jobs start without any.
func (r *round) spendableIn(account string) uint64 {
	if p := r.layout.chargedFor(account); p != nil && p.limited {
		return r.fundsOf(p.account)
	}
	return max(1, r.fundsOf(account))
}
