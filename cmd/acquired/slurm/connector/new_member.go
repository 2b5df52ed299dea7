package connector

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// This file chooses the Slurm settings of a new member. A new user must not be less restricted than the account's other
// users, the neighbours. The user therefore gets the partitions and limits that the neighbours share (the pattern), but
// not their privileges, which are settings that exceed the account's.

// addMissingUsers adds the members that Slurm lacks to the accounts, as planned associations.
func (r *round) addMissingUsers(ctx context.Context) error {
	stopped := r.layout.stoppedUsers()
	missing := make(map[string][]*account) // by user
	patterns := make(map[associationKey]map[string]limits)
	for _, p := range r.layout.projects {
		r.layout.withholdMembers(p, stopped)
		var pattern map[string]limits
		for key, m := range p.members {
			a := r.accounts[p.account]
			if len(a.users[key]) > 0 {
				continue
			}
			missing[m.name] = append(missing[m.name], a)
			if pattern == nil || len(a.users) == 0 { // an account with users has one pattern for all new users
				pattern = r.layout.patternFor(p.account, key, stopped)
			}
			patterns[associationKey{account: p.account, user: key}] = pattern
		}
	}
	users := slices.Sorted(maps.Keys(missing))
	known, err := knownUsers(ctx, users)
	if err != nil {
		return err
	}
	for _, user := range users {
		if !known[user] { // slurmctld would cache the failed lookup, and refuse the user's jobs
			r.layout.problem("%s is not added to Slurm until getent passwd knows the name", user)
			continue
		}
		for _, a := range missing[user] {
			key := associationKey{account: a.key.account, user: strings.ToLower(user)}
			a.planUser(user, patterns[key], stopped[key.user])
		}
	}
	return nil
}

func (a *account) planUser(user string, pattern map[string]limits, stops limits) {
	// The association for all partitions comes last, so that an interruption does not leave the user freer.
	for _, partition := range slices.Backward(slices.Sorted(maps.Keys(pattern))) {
		all := maps.Clone(pattern[partition])
		maps.Copy(all, stops)
		planned := plannedAssociation(associationKey{a.key.account, strings.ToLower(user), partition})
		planned.userName = user
		planned.setLimits(all)
		a.users[planned.key.user] = append(a.users[planned.key.user], &planned)
	}
}

// patternFor returns the limits of an account's next user, by partition. No user may be planned yet.
func (s *site) patternFor(name, user string, stopped map[string]limits) map[string]limits {
	// overridden has the settings of the accounts passed on the way up. A user's settings would replace these, so they
	// are dropped from the pattern.
	overridden := limits{}
	for _, above := range s.accounts.lineage(name) {
		a := s.accounts[above]
		if len(a.users) == 0 || above == "root" {
			maps.Copy(overridden, a.limits())
			continue
		}
		overridden["DefaultQOS"] += overridden["QOS"] // Slurm refuses a default that is not in the list
		own := a.users[user]
		// A user who is already in the parent account keeps their own limits. Otherwise a manager could raise them by
		// creating a subproject.
		if len(own) > 0 {
			a = &account{association: a.association, users: map[string][]*association{user: own}}
		}
		pattern := s.sharedByUsers(a, stopped)
		for _, shared := range pattern {
			maps.DeleteFunc(shared, func(setting, _ string) bool { return overridden[setting] != "" && isInherited(setting) })
			if len(own) == 0 {
				shared.dropPrivileges(s.accounts.defaultsFor(name))
			}
		}
		return pattern
	}
	return map[string]limits{"": {}}
}

// isInherited reports whether an account's setting is a default for its users, and not one of the account as a whole.
func isInherited(setting string) bool {
	return setting != "Fairshare" && !strings.HasPrefix(setting, "Grp")
}

// sharedByUsers returns the settings that the users of an account share, by partition. If any user is not confined to
// partitions, the result only has the key "" and the partitions in which every user has an association.
func (s *site) sharedByUsers(a *account, stopped map[string]limits) map[string]limits {
	shared, users := make(map[string]limits), make(map[string]int)
	neighbours, names := s.neighboursIn(a)
	for _, user := range neighbours {
		partition, own := user.key.partition, s.limitsOfSite(user)
		if names == 1 { // one person's ban is no rule of the account
			maps.DeleteFunc(own, func(name, value string) bool { return stopped[user.key.user][name] == value })
		}
		if users[partition] > 0 {
			s.accounts.resolveDifferentQOS(a.key.account, own, shared[partition])
			own = own.sharedWith(shared[partition])
		}
		shared[partition] = own
		users[partition]++
	}
	if users[""] > 0 {
		maps.DeleteFunc(shared, func(partition string, _ limits) bool { return partition != "" && users[partition] < names })
	}
	return shared
}

// neighboursIn returns the associations of an account's users, and how many users have them. Former members
// only count if there are no others.
func (s *site) neighboursIn(a *account) (neighbours []*association, users int) {
	neighbours = slices.DeleteFunc(a.userAssociations(), func(user *association) bool { return s.saved.originals[user.key].hasBlock() })
	if len(neighbours) == 0 {
		neighbours = a.userAssociations()
	}
	names := make(map[string]bool)
	for _, user := range neighbours {
		names[user.key.user] = true
	}
	return neighbours, len(names)
}
