package connector

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// A new association is no freer than its neighbours: it gets the partitions and limits that they share.

// addMissingUsers adds the members that Slurm lacks to the accounts, as planned associations.
func (r *round) addMissingUsers(ctx context.Context) error {
	stopped := r.layout.stoppedUsers()
	missing := make(map[string][]*account) // by user
	patterns := make(map[*account]map[string]limits)
	for _, p := range r.layout.projects {
		r.layout.withholdMembers(p, stopped)
		for key, m := range p.members {
			a := r.accounts[p.account]
			if len(a.users[key]) > 0 {
				continue
			}
			missing[m.name] = append(missing[m.name], a)
			if patterns[a] == nil {
				patterns[a] = r.layout.patternFor(p.account)
			}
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
			a.planUser(user, patterns[a], stopped[strings.ToLower(user)])
		}
	}
	return nil
}

func (a *account) planUser(user string, pattern map[string]limits, stops limits) {
	for _, partition := range slices.Sorted(maps.Keys(pattern)) {
		all := maps.Clone(pattern[partition])
		maps.Copy(all, stops)
		planned := plannedAssociation(associationKey{a.key.account, strings.ToLower(user), partition})
		planned.userName = user
		planned.setLimits(all)
		a.users[planned.key.user] = append(a.users[planned.key.user], &planned)
	}
}

// patternFor returns the limits of an account's next user, by partition. No user may be planned yet.
func (s *site) patternFor(account string) map[string]limits {
	overridden := limits{} // by the accounts on the way, whose own settings a user's would replace
	for _, name := range s.accounts.lineage(account) {
		a := s.accounts[name]
		if len(a.users) == 0 || name == "root" {
			maps.Copy(overridden, a.limits())
			continue
		}
		pattern := s.sharedByUsers(a)
		for _, shared := range pattern {
			maps.DeleteFunc(shared, func(setting, _ string) bool { return overridden[setting] != "" && isInherited(setting) })
		}
		return pattern
	}
	return map[string]limits{"": {}}
}

// isInherited reports whether an account's setting is a default for its users, and not one of the account as a whole.
func isInherited(setting string) bool {
	return setting != "Fairshare" && !strings.HasPrefix(setting, "Grp")
}

// sharedByUsers returns what the users of an account share in each partition. If one of them is not confined
// to partitions, it only has "" and the partitions in which all have an association.
func (s *site) sharedByUsers(a *account) map[string]limits {
	shared, users := make(map[string]limits), make(map[string]int)
	for _, user := range a.userAssociations() {
		partition, own := user.key.partition, s.limitsOfSite(user)
		if users[partition] > 0 {
			own = own.sharedWith(shared[partition])
		}
		shared[partition] = own
		users[partition]++
	}
	if users[""] > 0 {
		maps.DeleteFunc(shared, func(partition string, _ limits) bool { return partition != "" && users[partition] < len(a.users) })
	}
	return shared
}

// stopsOf returns the limits on jobs that the site has set to 0.
func (s *site) stopsOf(a *association) limits {
	if !slices.Contains(a.jobs[:], 0) {
		return nil
	}
	stops := s.limitsOfSite(a)
	maps.DeleteFunc(stops, func(name, value string) bool { return value != "0" || !slices.Contains(blockLimits[:], name) })
	return stops
}

// stoppedUsers returns the users whom the site has stopped wherever the connector has not, with the limits that do it.
func (s *site) stoppedUsers() map[string]limits {
	stopped, canRun := make(map[string]limits), make(map[string]bool)
	for _, a := range s.accounts {
		for _, user := range a.userAssociations() {
			name := user.key.user
			if stops := s.stopsOf(user); len(stops) > 0 {
				maps.Copy(stops, stopped[name])
				stopped[name] = stops
			} else if !slices.Contains(user.jobs[:], 0) {
				canRun[name] = true
			}
		}
	}
	maps.DeleteFunc(stopped, func(name string, _ limits) bool { return canRun[name] })
	return stopped
}

// withholdMembers leaves out the members whom the connector must neither add nor unblock.
func (l *layout) withholdMembers(p *project, stopped map[string]limits) {
	for _, user := range slices.Sorted(maps.Keys(p.members)) {
		isBlocked := slices.ContainsFunc(l.accounts[p.account].users[user], l.isBlockedByConnectorOnly)
		var reason string
		switch {
		case p.members[user].GetNotAddedBy() != "" && !l.hasAccess(p, user):
			reason = "of the annotation " + p.members[user].NotAddedBy
		case isBlocked && stopped[user] != nil:
			reason = "the user has " + strings.Join(stopped[user].arguments(), " or ") + " in all other accounts"
		default:
			continue
		}
		delete(p.members, user)
		if isBlocked {
			l.problem("%s is a member of %s, but stays blocked because %s", user, p.Path, reason)
		}
	}
}

func (s *site) isBlockedByConnectorOnly(a *association) bool {
	return s.saved.originals[a.key].hasBlock() && len(s.stopsOf(a)) == 0
}

// hasAccess reports whether Slurm has a user, unblocked, in a project's account. For an account that the connector
// has named, it also counts if the user has access as a member of the project above.
func (l *layout) hasAccess(p *project, user string) bool {
	isUnblocked := func(a *association) bool { return !l.saved.originals[a.key].hasBlock() }
	if slices.ContainsFunc(l.accounts[p.account].users[user], isUnblocked) {
		return true
	}
	return p.Binding.GetAccount() == "" && p.above != nil && p.above.members[user].name != ""
}
