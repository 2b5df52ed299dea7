package connector

import (
	"maps"
	"slices"
	"strings"
)

// This file decides which members are withheld, that is, neither added to Slurm nor unblocked. Joining a project does
// not lift a ban by Slurm's administrators (the site), or an annotation by which an import has restricted the member to
// another cluster.

// admitted is saved with the association of a member who had access despite such an annotation. It lets the connector
// unblock the member after a later block.
const admitted = "Admitted"

// stopsOf returns the limits on jobs that the site has set to 0.
func (s *site) stopsOf(a *association) limits {
	if !slices.Contains(a.jobs[:], 0) {
		return nil
	}
	stops := s.limitsOfSite(a)
	maps.DeleteFunc(stops, func(name, value string) bool { return value != "0" || !slices.Contains(blockLimits[:], name) })
	return stops
}

// stoppedUsers returns the users whom the site has banned, with the limits that ban them. A user is banned if the site
// has set a job limit to 0 in at least one association, and no other association lets the user run jobs.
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
		} else if l.explains {
			l.problem("%s is a member of %s, but is not added because %s", user, p.Path, reason)
		}
	}
}

func (s *site) isBlockedByConnectorOnly(a *association) bool {
	return s.saved.originals[a.key].hasBlock() && len(s.stopsOf(a)) == 0
}

// hasAccess reports whether the site has admitted a user to a project's account. For an account that the connector
// has named, it also counts if the user has access as a member of the project above.
func (l *layout) hasAccess(p *project, user string) bool {
	isUnblocked := func(a *association) bool {
		o := l.saved.originals[a.key]
		return !o.hasBlock() || o.has(admitted)
	}
	if slices.ContainsFunc(l.accounts[p.account].users[user], isUnblocked) {
		return true
	}
	return p.Binding.GetAccount() == "" && p.above != nil && p.above.members[user].name != ""
}

func (r *round) keepAdmitted() {
	for _, p := range r.layout.projects {
		for name, m := range p.members {
			for _, user := range r.accounts[p.account].users[name] {
				if m.GetNotAddedBy() != "" {
					r.saved.keep(user.key, admitted, 1)
				} else {
					r.saved.forget(user.key, admitted)
				}
			}
		}
	}
}
